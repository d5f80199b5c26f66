// The data of a znode as text, JSON or hexadecimal digits.

/** Returns undefined unless the bytes are UTF-8 without control characters other than spacing. */
export function asText(bytes: Uint8Array): string | undefined {
  if (bytes.some(byte => byte < 32 && ![9, 10, 13].includes(byte))) return undefined;
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return undefined;
  }
}

/** Indents the text itself, because parsing would round large numbers. Undefined if invalid. */
export function asIndentedJson(text: string): string | undefined {
  try {
    JSON.parse(text);
  } catch {
    return undefined;
  }
  let depth = 0;
  const newline = (): string => "\n" + "  ".repeat(Math.min(depth, 32));
  return text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|[{[]\s*[}\]]|[{}[\],:]|\s+/g, token => {
    if (token === "{" || token === "[") return token + (depth++, newline());
    if (token === "}" || token === "]") return (depth--, newline()) + token;
    if (token === ",") return token + newline();
    return token === ":" ? ": " : token.trim();
  });
}

export function toHex(bytes: Uint8Array): string {
  return Array.from(bytes, byte => byte.toString(16).padStart(2, "0")).join(" ");
}

export function fromHex(text: string): Uint8Array {
  const digits = text.replace(/\s/g, "");
  if (digits.length % 2 !== 0 || /[^0-9a-f]/i.test(digits))
    throw new Error("write each byte as two hexadecimal digits, such as 00 ff");
  return Uint8Array.from(digits.match(/../g) ?? [], pair => parseInt(pair, 16));
}

export function hexDump(bytes: Uint8Array): string {
  const lines = [];
  for (let offset = 0; offset < bytes.length; offset += 16) {
    const row = bytes.subarray(offset, offset + 16);
    const characters = String.fromCharCode(...row).replace(/[^ -~]/g, ".");
    lines.push(`${offset.toString(16).padStart(4, "0")}  ${toHex(row).padEnd(47)}  ${characters}`);
  }
  return lines.join("\n");
}
