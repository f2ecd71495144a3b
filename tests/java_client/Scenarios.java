import com.google.gson.JsonSyntaxException;
import dongting.ClientBuilder;
import dongting.Condition;
import dongting.Dongting;
import dongting.Election;
import dongting.Item;
import dongting.Job;
import dongting.KeyPath;
import dongting.Lock;
import dongting.Message;
import dongting.Mirror;
import dongting.Mutex;
import dongting.Op;
import dongting.OutcomeUnknownException;
import dongting.ResultLostException;
import dongting.Topic;
import dongting.TopicReader;
import dongting.Transaction;
import dongting.Value;
import dongting.Watch;
import dongting.When;
import dongting.Worker;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** End-to-end tests, which test_programs.py starts as {@code Scenarios NAME,... URL...}. */
public final class Scenarios {
    private static final Duration SECOND = Duration.ofSeconds(1);
    private static final Duration HOUR = Duration.ofHours(1);

    private final String[] urls;
    private final KeyPath home;
    private final Dongting direct;
    private final Proxy proxy;
    private final Dongting proxied;

    private Scenarios(String name, String[] urls) throws Exception {
        this.urls = urls;
        home = KeyPath.of(name);
        direct = Dongting.connect(urls);
        proxy = new Proxy(urls[0]);
        proxied = Dongting.connect(proxy.url());
    }

    /** Runs the scenarios at the same time, each in a directory with its name. */
    public static void main(String[] arguments) throws Exception {
        String[] urls = Stream.of(arguments).skip(1).toArray(String[]::new);
        List<FutureTask<Object>> runs = Stream.of(arguments[0].split(",")).map(name -> new FutureTask<>(
                () -> Scenarios.class.getDeclaredMethod(name).invoke(new Scenarios(name, urls)))).toList();
        runs.forEach(Scenarios::start);
        Thread.currentThread().setUncaughtExceptionHandler((thread, failure) -> {
            failure.printStackTrace();
            System.exit(1);
        });
        for (FutureTask<Object> run : runs) {
            Check.await(run);
        }
        System.exit(0); // Workers are still running.
    }

    private static <T> FutureTask<T> start(FutureTask<T> task) {
        Thread thread = new Thread(task);
        thread.setDaemon(true);
        thread.start();
        return task;
    }

    private String text(KeyPath path) {
        return direct.get(path).orElseThrow().value().text();
    }

    private Topic topic(String... messages) {
        Topic topic = direct.topic(home.child("topic"));
        topic.create();
        topic.publish(Stream.of(messages).map(Message::of).toArray(Message[]::new));
        return topic;
    }

    void namesNeverWiden() {
        Set<String> names = Set.of("10.0.0.5", "a/b", "..", ".", "20%", "%2E", "%-", "a+b c", "?#&", "é😀", "~*");
        names.forEach(name -> direct.put(home.child(name), name));
        Check.equal(direct.list(home).stream().map(item -> item.path().name()).collect(Collectors.toSet()), names);
        for (Item item : direct.listRecursively(home)) {
            Check.equal(item.path(), home.child(item.value().text()));
            Check.equal(direct.get(item.path()), Optional.of(item));
        }
        Check.fails(NullPointerException.class, () -> home.child((String) null));
        for (Check.Action call : List.<Check.Action>of(
                () -> home.child(""),
                () -> home.child("\ud83d"),
                () -> Op.deleteRecursively(KeyPath.ROOT),
                () -> direct.replaceDocument(KeyPath.ROOT, Map.of()),
                () -> direct.put(home.child("k"), Value.of(""), Duration.ZERO),
                () -> direct.at(0),
                () -> direct.watch(home, ""),
                () -> Condition.locked(home, 0),
                () -> Condition.unchanged(new Item(home, "value", null, 0, 0)),
                () -> Dongting.connect("db1:9334"))) {
            Check.fails(IllegalArgumentException.class, call);
        }
    }

    void transactionsDocumentsAndTimers() throws Exception {
        KeyPath key = home.child("key");
        Op<Optional<Item>> read = Op.get(key);
        Transaction create = direct.transaction().when(Condition.absent(key)).then(Op.put(key, "1"));
        Check.equal(Check.await(create.otherwise(read).commitAsync()).succeeded(), true);
        Check.equal(create.otherwise(read).commit().get(read).orElseThrow().value(), Value.of("1"));
        Check.equal(create.otherwise().commit().succeeded(), false);
        Check.fails("CAS_MISMATCH", create::commit);

        KeyPath document = home.child("document");
        direct.putDocument(document, new TreeMap<>(Map.of("a", "x", "b", "y")));
        long index = direct.get(document.child("b")).orElseThrow().index();
        direct.replaceDocument(document, Map.of("a", "z"));
        Check.equal(direct.getDocument(document, Object.class), Optional.of(Map.of("a", "z")));
        Check.equal(direct.at(index).getDocument(document, Object.class), Optional.of(Map.of("a", "x", "b", "y")));
        Check.equal(direct.at(index).list(document).size(), 2);

        Watch watch = direct.watch(home.child("brief"));
        direct.put(home.child("brief"), Value.of("here"), Duration.ofMillis(100));
        List<Watch.Change> changes = watch.next().changes();
        Check.equal((changes.size() == 2 ? changes.get(1) : watch.next().changes().get(0)).item(), null);
        Check.equal(direct.at(Instant.now().minusMillis(1)).get(key).isPresent(), true);

        Topic topic = topic("first");
        topic.create();
        TopicReader reader = topic.readFromEnd();
        topic.setTimer("yearly", When.cron("@yearly", ZoneId.of("Asia/Tokyo")), Message.of("never"));
        topic.setTimer("10.0.0.5", When.at(Instant.now()), Message.of("now"));
        Check.equal(reader.next(HOUR).orElseThrow().message(), Message.of("now"));
        Check.equal(List.of(topic.cancelTimer("yearly"), topic.cancelTimer("10.0.0.5")), List.of(true, false));
        direct.run(reader.savePosition("a.b"));
        direct.transaction().when(Condition.endsAt(topic.path(), 2), Condition.positionIs(topic.path(), "a.b", 2))
                .then(Op.setPosition(topic.path(), "a.b", 1)).commit();
        Check.equal(topic.resume("a.b").position(), 1L);
    }

    void objectsAreExactOrRefused() {
        record Inner(String text) { }
        record Outer(Object any, Inner inner, Instant time, Duration length) { }
        record Narrow(boolean flag, byte small, TimeUnit unit) { }
        Outer full = new Outer(Long.MAX_VALUE, new Inner("x"), Instant.ofEpochSecond(1, 2), HOUR);
        for (Outer outer : List.of(full, new Outer(null, new Inner(null), null, null), full)) {
            direct.putDocument(home.child("outer"), outer);
            Check.equal(direct.getDocument(home.child("outer"), Outer.class), Optional.of(outer));
            Check.equal(Value.json(outer).as(Outer.class), outer);
        }
        Outer empty = new Outer(null, null, null, null);
        Check.fails("BAD_CHANGE", () -> direct.putDocument(home.child("outer"), empty));
        direct.replaceDocument(home.child("outer"), empty);
        Check.equal(direct.getDocument(home.child("outer"), Outer.class), Optional.of(empty));

        Object anonymous = new HashMap<String, String>() { };
        for (Object bad : List.of(anonymous, List.of(anonymous), Map.of("a", new Outer(anonymous, null, null, null)),
                new Inner("\ud800"), Map.of("\ud800", ""))) {
            Check.fails(IllegalArgumentException.class, () -> Value.json(bad));
            Check.fails(IllegalArgumentException.class, () -> direct.putDocument(home.child("bad"), bad));
        }

        KeyPath plain = home.child("plain");
        direct.putDocument(plain, Map.of("flag", "true", "small", "-7", "unit", "DAYS"));
        Check.equal(direct.getDocument(plain, Narrow.class), Optional.of(new Narrow(true, (byte) -7, TimeUnit.DAYS)));
        for (Object misfit : List.of(Map.of("flag", "yes"), Map.of("flag", "1"), Map.of("small", "200"),
                Map.of("unit", "WEEKS"))) {
            direct.replaceDocument(plain, misfit);
            Check.fails(JsonSyntaxException.class, () -> direct.getDocument(plain, Narrow.class));
            Check.fails(JsonSyntaxException.class, () -> Value.json(misfit).as(Narrow.class));
        }
    }

    void mistakesAreExplained() throws Exception {
        Topic topic = topic("job");
        CompletableFuture<Job> taken = new CompletableFuture<>();
        topic.worker("queue").concurrency(5000).start(taken::complete);
        Job job = Check.await(taken);
        Check.fails(IllegalArgumentException.class,
                () -> job.commit(direct.transaction().otherwise(Op.increment(home.child("n"), 1))));
        topic.setTimer("past", When.after(SECOND.negated()), Message.of(""));
        topic.setTimer("utc", When.cron("@yearly", ZoneOffset.UTC), Message.of(""));
        Check.fails(IllegalArgumentException.class, () -> When.cron("@yearly", ZoneOffset.ofHours(2)));

        direct.put(home.child("key"), "");
        Check.equal(Check.fails("PARENT_NOT_DIR", () -> direct.list(home.child("key"))).contains("slash"), false);
        try (Mirror mirror = direct.mirror(home.child("key"))) {
            Check.equal(mirror.get(home.child("key")).isPresent(), true);
            Check.fails(IllegalArgumentException.class, () -> mirror.get(home.child("key2")));
        }

        ClientBuilder builder = Dongting.builder(urls).timeout(SECOND);
        Exception refusal = Check.fails(IllegalArgumentException.class, () -> builder.token("sec\nret"));
        String timeout = Check.fails("TIMEOUT", () -> builder.token(() -> "sec\nret").build().get(home));
        Check.equal((refusal + timeout).contains("sec\n"), false);
    }

    void anInterruptStrandsNoLock() throws Exception {
        Mutex mutex = direct.mutex(home.child("lock")).withLease(HOUR);
        for (int round = 0; round < 10; round++) {
            Thread closer = new Thread(mutex.acquire()::close);
            closer.start();
            while (closer.isAlive()) {
                closer.interrupt();
                closer.join(1);
            }
            Check.equal(mutex.holder(), Optional.empty());
        }
    }

    void statedWaitsAreKeptInAnOutage() throws Exception {
        Topic topic = topic("old");
        Dongting closing = Dongting.connect(proxy.url());
        closing.topic(topic.path()).worker("queue").grace(Duration.ZERO).start(job -> { });
        List.of("a", "b", "c").forEach(name -> closing.mutex(home.child(name)).withLease(HOUR).acquire());
        Mutex mutex = proxied.mutex(home.child("lock"));
        mutex.acquire().close(); // One of the two contenders below finds this session, and one must open its own.
        TopicReader reader = proxied.topic(topic.path()).readFromEnd();
        Watch watch = proxied.watch(home);
        proxy.part();
        long began = System.nanoTime();
        Stream<Runnable> calls = Stream.of(closing::close,
                () -> Check.fails("TIMEOUT", () -> mutex.tryAcquire(SECOND)),
                () -> Check.fails("TIMEOUT", () -> mutex.tryAcquire(SECOND)),
                () -> Check.fails("TIMEOUT", () -> reader.next(SECOND)),
                () -> Check.fails("TIMEOUT", () -> watch.next(SECOND)),
                () -> Check.fails("TIMEOUT", () -> proxied.watchWithState(home).next(SECOND)));
        for (FutureTask<Object> call : calls.map(call -> start(new FutureTask<>(call, null))).toList()) {
            Check.await(call);
        }
        Check.equal(System.nanoTime() - began < TimeUnit.SECONDS.toNanos(9), true);
    }

    void aHandlerClosesItsWorkerOrClient() throws Exception {
        Topic topic = proxied.topic(topic("job").path());
        for (String queue : List.of("worker", "client")) {
            CompletableFuture<Worker> worker = new CompletableFuture<>();
            CompletableFuture<Void> committed = new CompletableFuture<>();
            worker.complete(topic.worker(queue).grace(HOUR).start(job -> {
                (queue.equals("worker") ? worker.get() : proxied).close();
                job.commit(proxied.transaction().then(Op.put(home.child(queue), "")));
                committed.complete(null);
            }));
            Check.await(committed);
            Check.await(worker.get().stopped());
        }
    }

    void lostRepliesRepeatNoWrite() throws Exception {
        KeyPath count = home.child("count");
        proxy.loseReplyTo("increment");
        Check.equal(proxied.increment(count, 5), 5L);

        Op<Long> sum = Op.increment(count, 1);
        proxy.loseReplyTo("increment");
        Transaction.Result result = proxied.transaction().then(sum, Op.get(count)).commit();
        Check.equal(result.succeeded(), true);
        Check.fails(ResultLostException.class, () -> result.get(sum));

        Topic topic = proxied.topic(topic("first").path());
        proxy.loseReplyTo("publish");
        Check.equal(topic.publish(Message.of("second")), 1L);

        BlockingQueue<List<Object>> done = new LinkedBlockingQueue<>();
        proxy.loseReplyTo("take");
        Worker worker = topic.worker("queue").lease(HOUR).start(job -> {
            proxy.loseReplyTo("increment");
            done.add(List.of(job.attempt(), job.commit(proxied.transaction().then(sum)).get(sum)));
        });
        Check.equal(List.of(Check.next(done), Check.next(done)), List.of(List.of(1, 7L), List.of(1, 8L)));
        Check.equal(proxy.lostReplies.get(), 6);
        worker.close();

        Dongting hasty = Dongting.builder(proxy.url()).timeout(SECOND).markers(KeyPath.of("once")).build();
        proxy.loseAllReplies();
        Check.fails(OutcomeUnknownException.class, () -> hasty.increment(count, 1));
        Check.fails("TIMEOUT", () -> hasty.get(count));
        Check.equal(text(count), "9");
    }

    void aLostLockInterruptsItsHolder() throws Exception {
        Lock lock = proxied.mutex(home.child("lock")).withLease(SECOND.multipliedBy(2)).acquire();
        Mutex rival = direct.mutex(home.child("lock"));
        Check.equal(rival.tryAcquire(SECOND.multipliedBy(3)), Optional.empty());
        Check.equal(lock.isHeld(), true);
        Check.fails("FENCED", () -> lock.whileHeld(() -> {
            proxy.part();
            new CountDownLatch(1).await();
            return null;
        }));
        Check.equal(Stream.generate(lock::lost).limit(100).allMatch(CompletableFuture::isDone), true);
        try (Lock next = rival.acquire()) {
            Check.equal(next.token() > lock.token(), true);
            Transaction late = direct.transaction().when(lock.fence()).then(Op.put(home.child("key"), ""));
            Check.fails("CAS_MISMATCH", late::commit);
        }
    }

    void contendersExcludeEachOther() throws Exception {
        KeyPath count = home.child("count");
        direct.put(count, "0");
        Mutex mutex = proxied.mutex(home.child("lock")).withLease(HOUR);
        proxy.loseReplyTo("acquire");
        List<FutureTask<Object>> threads = Stream.generate(() -> start(new FutureTask<>(() -> {
            for (int i = 0; i < 10; i++) {
                try (Lock lock = mutex.acquire()) {
                    direct.transaction().when(lock.fence())
                            .then(Op.put(count, "" + (Integer.parseInt(text(count)) + 1))).commit();
                }
            }
            return null;
        }))).limit(4).toList();
        for (FutureTask<Object> thread : threads) {
            Check.await(thread);
        }
        Check.equal(text(count), "40");

        Lock lock = mutex.acquire();
        proxied.close();
        Check.await(lock.lost());
        Check.equal(direct.mutex(home.child("lock")).tryAcquire(Duration.ZERO).isPresent(), true);
        Check.fails("CLOSED", mutex::acquire);
    }

    void aDeposedLeaderCampaignsAgain() throws Exception {
        Election election = proxied.election(home.child("leader")).withLease(SECOND.multipliedBy(2));
        Election observer = direct.election(home.child("leader"));
        Check.equal(observer.leader(), Optional.empty());
        BlockingQueue<Long> terms = new LinkedBlockingQueue<>();
        election.campaign("ann", lock -> {
            Check.equal(observer.leader(), Optional.of("ann"));
            terms.add(lock.token());
            if (terms.size() == 1) {
                proxy.part();
                Check.fails(InterruptedException.class, new CountDownLatch(1)::await);
                proxy.mend();
            }
        });
        Check.equal(Check.next(terms) < Check.next(terms), true);
        Check.equal(observer.leader(), Optional.empty());
    }

    void aShutdownFinishesOrReleasesJobs() throws Exception {
        Topic topic = topic("quick", "endless", "untouched");
        CountDownLatch started = new CountDownLatch(2);
        CountDownLatch shuttingDown = new CountDownLatch(1);
        CompletableFuture<Exception> interrupted = new CompletableFuture<>();
        Worker worker = topic.worker("queue").concurrency(2).lease(HOUR).grace(SECOND).start(job -> {
            started.countDown();
            shuttingDown.await();
            if (job.offset() == 1) {
                interrupted.complete(Check.fails(InterruptedException.class, new CountDownLatch(1)::await));
            }
        });
        started.await();
        worker.shutdown();
        shuttingDown.countDown();
        Check.await(worker.stopped());
        Check.await(interrupted);

        BlockingQueue<String> left = new LinkedBlockingQueue<>();
        topic.worker("queue").start(job -> left.add(job.message().value() + " " + job.attempt()));
        Check.equal(List.of(Check.next(left), Check.next(left)), List.of("endless 1", "untouched 1"));
    }

    void leasesAreExtendedAndLostJobsInterrupted() throws Exception {
        Topic topic = topic("job");
        BlockingQueue<Job> taken = new LinkedBlockingQueue<>();
        CompletableFuture<Exception> interrupted = new CompletableFuture<>();
        proxied.topic(topic.path()).worker("queue").lease(SECOND.multipliedBy(2)).start(job -> {
            taken.add(job);
            interrupted.complete(Check.fails(InterruptedException.class, new CountDownLatch(1)::await));
        });
        Job first = Check.next(taken);
        topic.worker("queue").start(job -> {
            if (job.attempt() == 2) {
                throw new IllegalStateException("this failure is part of the test");
            }
            job.reject("enough");
            taken.add(job);
        });
        Check.equal(taken.poll(3, TimeUnit.SECONDS), null);
        proxy.part();
        Check.equal(Check.next(taken).attempt(), 3);
        proxy.mend();
        Check.await(interrupted);
        Check.fails("NOT_HELD", () -> first.commit(direct.transaction().then(Op.put(home.child("k"), ""))));
    }

    void aMirrorResumes() throws Exception {
        direct.put(home.child("d").child("old"), "1");
        direct.put(home.child("d2"), "2");
        BlockingQueue<Watch.Update> updates = new LinkedBlockingQueue<>();
        Mirror mirror = proxied.mirror(home, updates::add);
        for (boolean losesHistory : List.of(false, true)) {
            proxy.part();
            KeyPath deleted = home.child(losesHistory ? "d2" : "d");
            direct.transaction().then(Op.deleteRecursively(deleted), Op.put(home.child("new"), "" + deleted)).commit();
            if (losesHistory) {
                direct.put(home.child("last"), "");
                Check.ask("ctl forget " + direct.get(home.child("last")).orElseThrow().index());
            }
            Check.equal(mirror.get(deleted).isPresent(), true);
            proxy.mend();
            Check.equal(Check.next(updates).isReset(), losesHistory);
            Check.equal(mirror.snapshot().stream().skip(1).toList(), direct.listRecursively(home));
        }
        Check.ask("ctl move-subtree " + home + " --to new");
        direct.put(home.child("moved"), "");
        while (mirror.get(home.child("moved")).isEmpty()) {
            Check.next(updates);
        }
        proxied.close();
        Check.await(mirror.stopped());
        Check.fails(IllegalStateException.class, mirror::snapshot);
    }

    void aLargeStateIsListed() {
        Value megabyte = Value.of("x".repeat(1_000_000));
        for (int i = 0; i < 27; i++) {
            direct.put(home.child("key" + i), megabyte);
        }
        try (Mirror mirror = direct.mirror(home)) {
            Check.equal(mirror.snapshot().size(), 28);
        }
    }

    void failover() throws Exception {
        KeyPath count = home.child("count");
        Check.equal(direct.increment(count, 1), 1L);
        Watch watch = direct.watch(count);
        Check.ask("pause 1");
        Check.equal(direct.increment(count, 1), 2L);
        Check.ask("resume 1");
        Check.ask("kill 2");
        Check.equal(direct.increment(count, 1), 3L);
        Check.equal(watch.next().changes().stream().map(change -> change.item().value().text()).toList(),
                List.of("2", "3"));
    }

    void aReplacedTokenEndsNothing() throws Exception {
        AtomicReference<String> token = new AtomicReference<>(Files.readString(Path.of("old.token")));
        AtomicBoolean failsOnce = new AtomicBoolean();
        Dongting client = Dongting.builder(urls).token(() -> {
            if (failsOnce.getAndSet(false)) {
                throw new IllegalStateException("the file is being replaced");
            }
            return token.get();
        }).build();
        KeyPath count = KeyPath.of("shop", "count");
        failsOnce.set(true);
        Check.equal(client.increment(count, 1), 1L);

        Topic topic = client.topic(KeyPath.of("shop", "topic"));
        topic.create();
        BlockingQueue<Watch.Update> updates = new LinkedBlockingQueue<>();
        client.mirror(count, updates::add);
        TopicReader reader = topic.readFromEnd();
        FutureTask<Object> read = start(new FutureTask<>(() -> reader.next(HOUR).orElseThrow().offset()));
        CompletableFuture<Integer> attempt = new CompletableFuture<>();
        Worker worker = topic.worker("queue").start(job -> attempt.complete(job.attempt()));
        Lock lock = client.mutex(KeyPath.of("shop", "lock")).withLease(SECOND.multipliedBy(3)).acquire();
        FutureTask<Lock> next = start(new FutureTask<>(client.mutex(KeyPath.of("shop", "lock"))::acquire));
        Check.equal(updates.poll(300, TimeUnit.MILLISECONDS), null);

        // The first copy of this write takes effect, and the second is refused. The supplier keeps giving the
        // refused token for a moment, as if it were too new for the node. The third copy has a valid token.
        String fresh = Files.readString(Path.of("new.token"));
        Iterator<String> tokens = List.of(fresh, token.get(), token.get()).iterator();
        Dongting writer = Dongting.builder(proxy.url()).markers(KeyPath.of("once", "shop"))
                .token(() -> tokens.hasNext() ? tokens.next() : fresh).build();
        token.set(fresh);
        Check.ask("ctl token revoke shop old");
        failsOnce.set(true);
        Check.equal(updates.poll(1500, TimeUnit.MILLISECONDS), null);
        proxy.loseReplyTo("increment");
        Check.equal(writer.increment(count, 1), 2L);

        Check.equal(Check.next(updates).changes().get(0).item().value(), Value.of("2"));
        topic.publish(Message.of(""));
        Check.equal(Check.await(read), 0L);
        Check.equal(Check.await(CompletableFuture.anyOf(attempt, worker.stopped())), 1);
        Check.equal(lock.isHeld(), true);
        lock.close();
        Check.equal(Check.await(next).isHeld(), true);

        Check.ask("ctl token revoke shop new");
        Check.fails(ExecutionException.class, () -> Check.await(worker.stopped()));
        Check.fails("DENIED", () -> client.get(count));
    }

    void aTeamOverTls() throws Exception {
        KeyPath key = KeyPath.of("shop", "key");
        ClientBuilder builder = Dongting.builder(urls).trust(Path.of("ca.crt"));
        Check.fails("DENIED", () -> builder.build().get(key));
        Dongting team = builder.token(Files.readString(Path.of("shop.token"))).build();
        Check.equal(team.increment(key, 1), 1L);
        Check.equal(team.list(KeyPath.of("once", "shop")).isEmpty(), false);
        Check.equal(Check.fails("DENIED", () -> team.put(KeyPath.of("other"), "")).contains("marker"), false);
        Dongting misplaced = builder.markers(KeyPath.of("other")).build();
        Check.equal(Check.fails("DENIED", () -> misplaced.put(key, "")).contains("markers()"), true);
        Check.equal(Check.fails("DENIED", () -> direct.get(key)).contains("trust()"), true);
    }
}
