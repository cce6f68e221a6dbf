package idgen;

/**
 * The ids in a time range. Both ends are inclusive, as in SQL's {@code BETWEEN}.
 *
 * @param <T> the type of the ids
 * @param first the smallest id
 * @param last the largest id
 */
public record Range<T>(T first, T last) {
}
