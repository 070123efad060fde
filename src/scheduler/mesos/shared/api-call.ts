/** Content negotiation for the v1 APIs. Handlers see and produce Mesos's JSON shape, whatever the client's encoding. */
import type { HttpRequest } from "../../http/request.ts";
import { type Headers, type HttpResponse, textResponse } from "../../http/response.ts";
import { invalidCallMessage } from "../protocol/rejection-messages.ts";
import { WireError } from "../protocol/wire.ts";
import { type Encoder, jsonReply, type Reply, replyWith } from "./api-reply.ts";
import { jsonType, readJson } from "./json-call.ts";

export const protobufType = "application/x-protobuf";
const bothTypes = `${jsonType} or ${protobufType}`;

/** The package of an API's Call, Response and Event messages. `master` and `agent` are the operator APIs. */
export type Api = "scheduler" | "executor" | "master" | "agent";

export type { Reply };

export type ReceivedCall<T> =
  { readonly call: T; readonly reply: Reply } | { readonly refusal: HttpResponse };

type Codec = typeof import("../protobuf/codec.ts");
let loading: Promise<Codec> | undefined;

function loadCodec(): Promise<Codec> {
  loading ??= import("../protobuf/codec.ts");
  return loading;
}

/** Checks the method, Content-Type, body and Accept, in upstream's order. `parse` throws WireError for an invalid call. */
export async function receiveCall<T>(
  request: HttpRequest,
  api: Api,
  parse: (json: unknown) => T,
): Promise<ReceivedCall<T>> {
  if (request.method !== "POST") return reject(405, "Expecting one of { 'POST' }", { Allow: "POST" });
  const type = request.header("content-type")?.split(";")[0]?.trim().toLowerCase();
  if (type === undefined) return reject(400, "Expecting 'Content-Type' to be present");
  if (type !== jsonType && type !== protobufType)
    return reject(415, `Expecting 'Content-Type' of ${bothTypes}`);
  const read = await (type === jsonType ? readJson(request, parse) : readProtobuf(request, api, parse));
  if ("problem" in read)
    return reject(
      400,
      api === "scheduler"
        ? invalidCallMessage(read.problem)
        : `Failed to parse body into Call: ${read.problem}`,
    );
  const call = read.value;
  if (request.accepts(jsonType)) return { call, reply: jsonReply };
  if (request.accepts(protobufType)) return { call, reply: protobufReply(await loadCodec(), api) };
  // Fall back to JSON, because earlier releases ignored Accept on the operator APIs and clients may rely on that.
  if (type === jsonType && (api === "master" || api === "agent")) return { call, reply: jsonReply };
  return reject(406, `Expecting 'Accept' to allow ${bothTypes}`);
}

const reject = (status: number, message: string, headers?: Headers): ReceivedCall<never> => ({
  refusal: textResponse(status, message, headers),
});

async function readProtobuf<T>(
  request: HttpRequest,
  api: Api,
  parse: (json: unknown) => T,
): Promise<{ readonly value: T } | { readonly problem: string }> {
  const { decode } = await loadCodec();
  try {
    return { value: parse(decode(`${api}.Call`, await request.bytes())) };
  } catch (error) {
    if (error instanceof WireError) return { problem: error.message };
    throw error;
  }
}

function protobufReply({ encode, encodeLarge }: Codec, api: Api): Reply {
  const encoder = (name: string): Encoder => ({
    type: protobufType,
    encode: (message) => encode(name, message),
    encodeLarge: (message) => encodeLarge(name, message),
  });
  return replyWith({ response: encoder(`${api}.Response`), event: encoder(`${api}.Event`) });
}
