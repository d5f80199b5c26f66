// Compares two texts line by line.

const MAX_CELLS = 4_000_000;
const CONTEXT_LINES = 3;

const linesOf = (text: string): string[] => text === "" ? [] : text.split("\n");

/** Follows a longest common subsequence. If that is too costly, every line counts as changed. */
function align(before: string[], after: string[]): string[] {
  const width = after.length + 1;
  if ((before.length + 1) * width > MAX_CELLS) {
    return [...before.map(line => `-${line}`), ...after.map(line => `+${line}`)];
  }
  // common[i * width + j] is the length of that subsequence for before[i..] and after[j..].
  const common = new Uint16Array((before.length + 1) * width);
  for (let i = before.length - 1; i >= 0; i--) {
    for (let j = after.length - 1; j >= 0; j--) {
      const at = i * width + j;
      common[at] = before[i] === after[j] ? common[at + width + 1] + 1
        : Math.max(common[at + width], common[at + 1]);
    }
  }
  const lines: string[] = [];
  for (let i = 0, j = 0; i < before.length || j < after.length;) {
    if (before[i] === after[j]) {
      lines.push(` ${before[i++]}`);
      j++;
    } else if (j === after.length ||
               (i < before.length && common[(i + 1) * width + j] >= common[i * width + j + 1])) {
      lines.push(`-${before[i++]}`);
    } else {
      lines.push(`+${after[j++]}`);
    }
  }
  return lines;
}

/** Returns the changed lines behind "-" or "+", with some context. "…" stands for the rest. */
export function lineDiff(beforeText: string, afterText: string): string[] {
  const [before, after] = [linesOf(beforeText), linesOf(afterText)];
  const shorter = Math.min(before.length, after.length);
  let head = 0;
  let tail = 0;
  while (head < shorter && before[head] === after[head]) head++;
  while (head + tail < shorter &&
         before[before.length - 1 - tail] === after[after.length - 1 - tail]) tail++;
  const lines = [
    ...before.slice(0, head).map(line => ` ${line}`),
    ...align(before.slice(head, before.length - tail), after.slice(head, after.length - tail)),
    ...before.slice(before.length - tail).map(line => ` ${line}`),
  ];
  const nearChange = lines.map((_, index) => lines
    .slice(Math.max(0, index - CONTEXT_LINES), index + CONTEXT_LINES + 1)
    .some(line => !line.startsWith(" ")));
  return lines.flatMap((line, index) =>
    nearChange[index] ? [line] : index === 0 || nearChange[index - 1] ? [" …"] : []);
}
