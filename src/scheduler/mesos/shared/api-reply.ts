/** Sends the responses and events of the v1 APIs in a client's encoding. */

import type { Headers, HttpResponse } from "../../http/response.ts";
import { collectTextAsBuffers, jsonPieces } from "../../http/server/json-text.ts";
import { recordStreamResponse } from "../../http/streams/record-stream.ts";
import type { BufferedStream } from "./buffered-stream.ts";
import { jsonType } from "./json-call.ts";

export interface Reply {
  /** Encodes a JSON body with status 200 as the API's Response. Returns any other response unchanged. */
  encode(response: HttpResponse): Promise<HttpResponse>;
  /**
   * Responds with a RecordIO stream of the API's Events, including those that `events` has already buffered.
   * `first` precedes them. It may hold long JsonLists, and must not change while it is encoded.
   */
  stream(events: BufferedStream, headers?: Headers, first?: object): HttpResponse;
}

/** Encodes one message type. */
export interface Encoder {
  readonly type: string;
  readonly encode: (message: object) => Uint8Array | string;
  /** Yields to the event loop while it encodes a JsonList. */
  readonly encodeLarge: (message: unknown) => Promise<Uint8Array>;
}

/** How many levels of a message are searched for long lists. The deepest is `subscribed.get_state.get_tasks.tasks`. */
const listDepth = 4;

const json: Encoder = {
  type: jsonType,
  encode: JSON.stringify,
  async encodeLarge(message) {
    const rest = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
    return Buffer.concat(
      await collectTextAsBuffers(jsonPieces(message, listDepth), { rest, onBytes: () => undefined }),
    );
  },
};

export const replyWith = (encoders: { readonly response: Encoder; readonly event: Encoder }): Reply => ({
  async encode(response) {
    const { status, body } = response;
    // Leave a JSON response unchanged, because the HTTP server encodes JSON itself.
    if (encoders.response === json || status !== 200 || body === undefined || !("json" in body))
      return response;
    const { type, encodeLarge } = encoders.response;
    return { ...response, body: { type, bytes: await encodeLarge(body.json) } };
  },
  stream(events, headers, first) {
    const { type, encode, encodeLarge } = encoders.event;
    return recordStreamResponse(type, headers ?? {}, async (writer) => {
      try {
        if (first !== undefined) writer.send(await encodeLarge(first));
      } catch (error) {
        writer.end();
        throw error;
      } finally {
        // Attach even after an error, so that the owner of `events` learns that the stream has closed.
        events.attach(writer, encode);
      }
    });
  },
});

export const jsonReply = replyWith({ response: json, event: json });
