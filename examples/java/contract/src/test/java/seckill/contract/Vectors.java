package seckill.contract;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import tools.jackson.core.type.TypeReference;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** Reads contract/vectors.json. */
final class Vectors {
    private static final JsonMapper JSON = JsonMapper.builder().enable(DeserializationFeature.USE_LONG_FOR_INTS).build();

    private Vectors() {}

    static List<JsonNode> section(String name) {
        try (var in = Vectors.class.getResourceAsStream("/vectors.json")) {
            JsonNode rows = JSON.readTree(in).required(name);
            rows.required(0);
            return rows.valueStream().toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    static JsonNode find(String section, String field, String value) {
        return section(section).stream().filter(row -> text(row, field).equals(value)).findFirst().orElseThrow();
    }

    static String text(JsonNode row, String field) {
        return row.required(field).stringValue();
    }

    static long number(JsonNode row, String field) {
        return row.required(field).longValue();
    }

    static List<Object> list(JsonNode row, String field) {
        return JSON.convertValue(row.required(field), new TypeReference<>() {});
    }
}
