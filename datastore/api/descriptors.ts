/** The compiled .proto files, for reflection and the JSON gateway. Parsed when they are first used. */
import { createFileRegistry, fromBinary, type DescMethod, type FileRegistry } from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { descriptorSet } from './generated/descriptors.ts';

let registry: FileRegistry | undefined;

export function descriptors(): FileRegistry {
  return (registry ??= createFileRegistry(
    fromBinary(FileDescriptorSetSchema, Buffer.from(descriptorSet, 'base64')),
  ));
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
