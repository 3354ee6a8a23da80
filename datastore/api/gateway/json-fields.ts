/** What the JSON gateway needs to know of the fields of a message, from the compiled .proto files. */
import { ScalarType } from '@bufbuild/protobuf';
import type { DescField, DescMessage, DescMethod } from '@bufbuild/protobuf';
import { descriptors } from '../descriptors.ts';

export type JsonType = 'int64' | 'uint64' | 'uint32' | 'bool' | 'string' | 'bytes' | 'enum' | 'message';

export interface JsonField {
  /** As in the .proto file. */
  readonly name: string;
  readonly number: number;
  /** The name of its oneof, or its own. A request may have one field of each. */
  readonly choice: string;
  readonly type: JsonType;
  readonly isList: boolean;
  /** The field is omitted when it is zero. */
  readonly omitsZero: boolean;
  /** Of an enum: numbers by name, and names by number. */
  readonly enumNumbers: ReadonlyMap<string, number>;
  readonly enumNames: ReadonlyMap<number, string>;
  readonly message: DescMessage | null;
}

export interface JsonFields {
  readonly byNumber: ReadonlyMap<number, JsonField>;
  /** By the name in the .proto file and by the same in lowerCamelCase. */
  readonly byName: ReadonlyMap<string, JsonField>;
}

const scalarTypes: Partial<Record<ScalarType, JsonType>> = {
  [ScalarType.INT64]: 'int64',
  [ScalarType.UINT64]: 'uint64',
  [ScalarType.UINT32]: 'uint32',
  [ScalarType.BOOL]: 'bool',
  [ScalarType.STRING]: 'string',
  [ScalarType.BYTES]: 'bytes',
};

const known = new WeakMap<DescMessage, JsonFields>();

export function fieldsOf(schema: DescMessage): JsonFields {
  let fields = known.get(schema);
  if (fields === undefined) {
    const all = schema.fields.map((field) => [field, jsonField(field)] as const);
    known.set(
      schema,
      (fields = {
        byNumber: new Map(all.map(([, field]) => [field.number, field])),
        byName: new Map(
          all.flatMap(([{ jsonName }, field]) => [
            [field.name, field],
            [jsonName, field],
          ]),
        ),
      }),
    );
  }
  return fields;
}

function jsonField(field: DescField): JsonField {
  const { fieldKind } = field;
  const isList = fieldKind === 'list';
  const kind = isList ? field.listKind : fieldKind;
  const type = kind === 'scalar' ? scalarTypes[field.scalar!] : kind === 'map' ? undefined : kind;
  if (type === undefined)
    throw new Error(`the JSON gateway does not support the type of ${field.toString()}`);
  const values = field.enum?.values ?? [];
  return {
    name: field.name,
    number: field.number,
    choice: (field.oneof ?? field).name,
    type,
    isList,
    omitsZero: !isList && type !== 'message' && field.oneof === undefined,
    enumNumbers: new Map(values.map(({ name, number }) => [name, number])),
    enumNames: new Map(values.map(({ name, number }) => [number, name])),
    message: field.message ?? null,
  };
}

/** @param name `service/Method` */
export function methodDescriptor(name: string): DescMethod {
  const [service = '', method] = name.split('/');
  const found = descriptors()
    .getService(service)
    ?.methods.find((each) => each.name === method);
  if (found === undefined) throw new Error(`no such method: ${name}`);
  return found;
}
