// Calls that both entries must answer alike. A browser loads this file too.

/** Each question is the name of a function, and its arguments. */
export function questionsOn({ repeatable = [], ...sections }) {
  const made = repeatable.flatMap(({ scheme, ids }) => ids.map(({ text }) => ({ scheme, text })));
  return [...made, ...Object.values(sections).filter(Array.isArray).flat()]
    .filter(({ text }) => text !== undefined)
    .flatMap(({ scheme = "uuid", text }) => [
      ...["isValid", "timeOf", "toBytes", "uuidVersion", "parseTypeid"].map((call) => [call, text]),
      ...["isValid", "timeOf", "toBytes", "throughBytes"].map((call) => [call, text, scheme]),
      ["throughBytes", text],
      ["typeid", "order", text],
    ]);
}

/** Each answer is the result as JSON, or the error's code. */
export function answers(entry, questions) {
  const throughBytes = (id, scheme) => entry.fromBytes(entry.toBytes(id, scheme), scheme);
  const calls = { ...entry, throughBytes };
  return questions.map(([call, ...given]) => {
    try {
      return JSON.stringify(calls[call](...given));
    } catch (error) {
      if (!entry.isIdgenError(error)) {
        throw error;
      }
      return error.code;
    }
  });
}
