package idgen.spring;

import io.micrometer.core.instrument.Tag;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;

/** The samples of one exposition, without their labels. */
final class Samples {
    private static final Pattern SAMPLE = Pattern.compile("(?m)^(\\w+)(\\{.*})? (\\S+)$");
    private static final Pattern HELP = Pattern.compile("(?m)^# HELP (\\w+) (.*)$");
    private static final Pattern BOUND = Pattern.compile("[{,]le=\"([^\"]+)\"");
    private static final Pattern OF_HANDLE =
        Pattern.compile("(?m)^\\w+\\{.*\\b(generator|sequence)=\"((?:[^\"\\\\]|\\\\.)+)\".*$");

    /** The names of the metrics that belong to a generator or a sequence. */
    final Set<String> handleMetrics = new LinkedHashSet<>();
    final Map<String, Double> ofProcess = new LinkedHashMap<>();
    private final Map<String, NavigableMap<Double, Double>> buckets = new LinkedHashMap<>();
    private final String text;

    /** The text is null if a test has mocked the handle. */
    Samples(String text) {
        this.text = text == null ? "" : text;
        SAMPLE.matcher(this.text).results()
            .forEach(sample -> add(sample.group(1), sample.group(2), number(sample.group(3))));
    }

    /** Returns one metric of a handle, or NaN. A scrape calls this for each meter, so it parses only that line. */
    static double read(String text, String metric) {
        int newline = text == null ? -1 : text.indexOf("\n" + metric + "{");
        if (newline < 0) {
            return Double.NaN;
        }

        var sample = SAMPLE.matcher(text);
        return sample.find(newline) ? number(sample.group(3)) : Double.NaN;
    }

    /** Returns the cumulative counts of a histogram, by their upper bounds in seconds. */
    NavigableMap<Double, Double> buckets(String metric) {
        return buckets.computeIfAbsent(metric, missing -> new TreeMap<>());
    }

    /** Returns the help text of the family that has this metric, or null. */
    String help(String metric) {
        String family = metric.replaceAll("_(total|sum)$", "");
        return HELP.matcher(text).results().filter(help -> help.group(1).equals(family))
            .map(help -> help.group(2)).findFirst().orElse(null);
    }

    /** Returns the lines of each generator and sequence, by its label, as a text for {@link #read}. */
    Map<Tag, String> byHandle() {
        Map<Tag, String> texts = new HashMap<>();
        OF_HANDLE.matcher(text).results().forEach(line -> {
            // Prometheus escapes backslashes, quotes and line breaks as Java does.
            Tag label = Tag.of(line.group(1), line.group(2).translateEscapes());
            texts.merge(label, "\n" + line.group(), String::concat);
        });
        return texts;
    }

    private void add(String metric, String labels, double value) {
        if (labels == null) {
            ofProcess.put(metric, value);
        } else if (metric.endsWith("_bucket")) {
            BOUND.matcher(labels).results().forEach(bound -> buckets(metric).put(number(bound.group(1)), value));
        } else {
            handleMetrics.add(metric);
        }
    }

    private static double number(String text) {
        return Double.parseDouble(text.replaceAll("(?i)inf$", "Infinity"));
    }
}
