import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dongting.DongtingException;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** Runs the calls of tests/clients/suite.py, whose README.md describes the lines. */
public final class Runner {
    private static final Gson GSON = new GsonBuilder().serializeNulls().create();
    private static final Map<String, Actor> ACTORS = new ConcurrentHashMap<>();
    private static final PrintStream OUT = new PrintStream(System.out, true, UTF_8);

    private Runner() {
    }

    /** Answers each line of the input. */
    public static void main(String[] arguments) throws IOException {
        ExecutorService threads = Executors.newFixedThreadPool(32);
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            Call call = new Call(JsonParser.parseString(line).getAsJsonObject());
            threads.execute(() -> OUT.println(GSON.toJson(answer(call))));
        }
        System.exit(0);
    }

    private static JsonObject answer(Call call) {
        JsonObject answer = new JsonObject();
        answer.add("id", call.json().get("id"));
        try {
            Object given = Map.of();
            if (call.text("do").equals("open")) {
                ACTORS.put(call.text("client"), new Actor(call));
            } else {
                given = ACTORS.get(call.text("client")).perform(call);
            }
            answer.add("gives", GSON.toJsonTree(given));
        } catch (Exception failure) {
            answer.addProperty("fails", code(call, failure));
            answer.addProperty("says", failure.toString());
        }
        return answer;
    }

    private static String code(Call call, Exception failure) {
        if (failure instanceof DongtingException known) {
            return known.is("CAS_MISMATCH") && call.has("guard") ? "FENCED" : known.code();
        }
        if (failure instanceof Actor.Refusal) {
            return failure.getMessage();
        }
        if (failure instanceof IllegalArgumentException) {
            return call.text("do").equals("put") ? "INVALID_KEY" : "INVALID";
        }
        failure.printStackTrace();
        return "ERROR";
    }
}
