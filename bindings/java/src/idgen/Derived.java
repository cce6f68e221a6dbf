package idgen;

import java.util.HashMap;
import java.util.Map;

/**
 * What a handle from {@link Ids#withField} consists of. It never refers to another derived handle, because a chain
 * of parents would grow with each call.
 *
 * @param opened the handle that was opened
 * @param values the value of each data field that has one
 */
record Derived(Ids opened, Map<String, Long> values) {
    Derived with(String name, long value) {
        Map<String, Long> all = new HashMap<>(values);
        all.put(name, value);
        return new Derived(opened, all);
    }

    /** Returns one call for each value, each on the result of the previous one. */
    WithField serialised() {
        WithField last = null;
        for (var field : values.entrySet()) {
            last = new WithField(last == null ? opened : last.call(), field.getKey(), field.getValue());
        }
        return last;
    }
}
