import com.google.gson.Gson;
import com.google.gson.JsonParseException;
import com.google.gson.annotations.SerializedName;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ThreadLocalRandom;

/** Buys one unit through the gateway service, and waits for the outcome. It needs Java 25 and Gson 2.10. */
public final class Buy {
    private static final long DEADLINE_SECONDS = 120;
    private static final HttpClient HTTP = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private static final Gson JSON = new Gson();
    private static final Reply NO_REPLY = new Reply(null, "repeat", 0, null, null, null);

    record Reply(String code, String next, @SerializedName("retry_after_ms") long retryAfterMs, String resume,
            @SerializedName("order_id") String orderId, String error) { }

    private Buy() { }

    static Reply post(Map<String, String> click) throws InterruptedException {
        HttpRequest request = HttpRequest.newBuilder(URI.create(System.getenv("GATEWAY_URL") + "/v1/buy"))
                .header("Authorization", "Bearer " + System.getenv("GATEWAY_TOKEN"))
                .timeout(Duration.ofSeconds(15))
                .POST(HttpRequest.BodyPublishers.ofString(JSON.toJson(click)))
                .build();
        try {
            Reply reply = JSON.fromJson(HTTP.send(request, HttpResponse.BodyHandlers.ofString()).body(), Reply.class);
            return reply != null && reply.next() != null ? reply : NO_REPLY;
        } catch (IOException | JsonParseException e) {
            System.err.println("no reply: " + e);
            return NO_REPLY;
        }
    }

    static String buy(String activity, String sku, String user) throws InterruptedException {
        Map<String, String> click = new HashMap<>(Map.of(
                "activity_id", activity, "sku_id", sku, "user_id", user, "request_id", UUID.randomUUID().toString()));
        Instant deadline = Instant.now().plusSeconds(DEADLINE_SECONDS);
        long backoffMs = 250; // for calls without a reply

        while (Instant.now().isBefore(deadline)) {
            Reply reply = post(click);
            if (reply.next().equals("stop")) {
                String detail = reply.orderId() != null ? reply.orderId() : reply.error();
                return detail != null ? reply.code() + " " + detail : reply.code();
            }

            click.put("resume", reply.resume() != null ? reply.resume() : click.getOrDefault("resume", "retry"));
            if (reply == NO_REPLY) {
                Thread.sleep(ThreadLocalRandom.current().nextLong(backoffMs, 2 * backoffMs));
                backoffMs = 2000;
            } else {
                Thread.sleep(reply.retryAfterMs());
                backoffMs = 250;
            }
        }

        return "UNDECIDED"; // the order may still come
    }

    /** Prints the outcome. */
    public static void main(String[] args) throws InterruptedException {
        if (args.length != 3) {
            System.err.println("usage: GATEWAY_URL=... GATEWAY_TOKEN=... java -cp gson.jar Buy.java ACTIVITY SKU USER");
            System.exit(1);
        }

        System.out.println(buy(args[0], args[1], args[2]));
    }
}
