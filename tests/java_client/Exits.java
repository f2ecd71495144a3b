import dongting.Dongting;
import dongting.KeyPath;
import dongting.Message;
import dongting.Topic;
import java.time.Duration;

/** A program whose handler calls System.exit(3) after the main thread has ended. Usage: {@code Exits URL}. */
public final class Exits {
    private Exits() {
    }

    /** Only the worker from start() keeps the JVM alive. The one from run() has the shutdown hook. */
    public static void main(String[] urls) {
        Topic topic = Dongting.connect(urls).topic(KeyPath.of("exits"));
        topic.create();
        topic.publish(Message.of(""));
        Thread main = Thread.currentThread();
        topic.worker("started").start(outer -> {
            main.join();
            topic.worker("run").grace(Duration.ofHours(1)).run(inner -> System.exit(3));
        });
    }
}
