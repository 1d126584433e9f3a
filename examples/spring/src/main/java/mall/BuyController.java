package mall;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.http.MediaType;
import org.springframework.http.ResponseEntity;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RequestHeader;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestClient;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/** Relays each call of the app's loop. The app never sees the token, and cannot choose the user. */
@RestController
class BuyController {
    private final RestClient gateway;
    private final OrderMapper orders;

    BuyController(RestClient.Builder builder, OrderMapper orders,
            @Value("${mall.gateway-url}") String url, @Value("${mall.gateway-token}") String token) {
        this.gateway = builder.baseUrl(url).defaultHeader("Authorization", "Bearer " + token).build();
        this.orders = orders;
    }

    /** X-Member stands in for your login. Eligibility is checked on every call, because any call can reserve. */
    @PostMapping("/buy")
    ResponseEntity<ObjectNode> buy(@RequestHeader("X-Member") long member, @RequestBody ObjectNode click) {
        click.retain("activity_id", "sku_id", "request_id", "resume").put("user_id", Long.toString(member));

        boolean eligible =
                orders.isEligible(member, click.path("activity_id").asString(""), click.path("sku_id").asString(""));

        return eligible ? call("/v1/buy", click) : answerIneligible(click);
    }

    /** This click's own order may have ended the eligibility. A lookup finds that order, and reserves nothing. */
    private ResponseEntity<ObjectNode> answerIneligible(ObjectNode click) {
        click.remove("resume");
        ResponseEntity<ObjectNode> reply = call("/v1/lookup", click);

        if (field(reply, "code").equals("USER_ALREADY_RESERVED")) {
            click.remove("request_id");
            reply = call("/v1/lookup", click.put("reservation_id", field(reply, "reservation_id")));
        }

        if (field(reply, "code").equals("NOT_FOUND")) {
            return ResponseEntity.ok(JsonNodeFactory.instance.objectNode()
                    .put("code", "NOT_ELIGIBLE").put("next", "stop").put("error", "this sale is for new customers"));
        }

        if (field(reply, "next").equals("poll")) {
            reply.getBody().put("next", "repeat");
        }

        return reply;
    }

    /** Unlike retrieve(), exchange() keeps the body of an error, which tells the app what to do next. */
    private ResponseEntity<ObjectNode> call(String path, ObjectNode body) {
        return gateway.post().uri(path).contentType(MediaType.APPLICATION_JSON).body(body.toString())
                .exchange((request, reply) -> ResponseEntity.status(reply.getStatusCode())
                        .body(reply.bodyTo(ObjectNode.class)));
    }

    private static String field(ResponseEntity<ObjectNode> reply, String name) {
        return reply.getBody().path(name).asString("");
    }
}
