import dongting.Dongting;
import dongting.KeyPath;
import dongting.Op;

/** Adds up the orders of a topic, each exactly once. Usage: {@code Totals URL...} */
public final class Totals {
    private record Order(long id, long amount) {
    }

    private Totals() {
    }

    /** Works until SIGTERM, and then finishes the jobs that are running. */
    public static void main(String[] urls) throws InterruptedException {
        KeyPath shop = KeyPath.of("shop");
        try (Dongting client = Dongting.connect(urls)) {
            client.topic(shop.child("orders")).worker("totals").concurrency(8).run(job -> {
                Order order = job.message().value().as(Order.class);
                job.commit(client.transaction().then(
                        Op.increment(shop.child("total"), order.amount()),
                        Op.increment(shop.child("count"), 1)));
            });
        }
    }
}
