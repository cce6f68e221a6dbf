package idgen;

/**
 * The ids of a range of time. Both ends belong to it, as for SQL's {@code BETWEEN}.
 *
 * @param <T> the type of the ids
 * @param first the least id
 * @param last the greatest id
 */
public record Range<T>(T first, T last) {
}
