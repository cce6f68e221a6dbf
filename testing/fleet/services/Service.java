import com.sun.net.httpserver.HttpServer;
import idgen.IdgenException;
import idgen.Ids;
import idgen.Sequence;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;

/** A service of monitored.py. */
final class Service {
    private Service() {
    }

    public static void main(String[] arguments) throws IOException, InterruptedException {
        Ids ids = Ids.open("snowflake");
        Sequence invoices = Sequence.open("invoices");

        var server = HttpServer.create(new InetSocketAddress("127.0.0.1", Integer.parseInt(System.getenv("PORT"))), 0);
        server.createContext("/metrics", exchange -> {
            byte[] body = Ids.prometheusMetrics().getBytes(StandardCharsets.UTF_8);
            exchange.getResponseHeaders().set("Content-Type", "text/plain; version=0.0.4");
            exchange.sendResponseHeaders(200, body.length);
            exchange.getResponseBody().write(body);
            exchange.close();
        });
        server.start();

        while (true) {
            try {
                ids.nextLong();
                invoices.nextLong();
            } catch (IdgenException failure) {
                System.err.println("error: " + failure.getMessage());
            }
            Thread.sleep(2000);
        }
    }
}
