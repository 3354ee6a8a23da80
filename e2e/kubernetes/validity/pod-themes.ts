/**
 * The rules of Kubernetes that relate fields of a pod template (`pkg/apis/core/validation`), which random
 * edits would rarely hit. The paths begin at a template with the containers `a` and `b`.
 */
import { below, type Edit, type Json, type Theme } from './edit.ts';

const spec = (edit: Edit): Edit => below('spec', edit);
const first = (edit: Edit): Edit => below('spec/containers/0', edit);
const second = (edit: Edit): Edit => below('spec/containers/1', edit);
const init = (edit: Edit): Edit => below('spec/initContainers/0', edit);
const container = (name: string): Json => ({ name, image: 'example.test/image' });
const annotation = (name: string, value: string): Edit => ({ [`metadata/annotations/${name}`]: value });
const exec = { exec: { command: ['true'] } };

export const podThemes: readonly Theme[] = [
  {
    name: 'names of containers',
    edits: [
      spec({ 'containers/+': container('c') }),
      spec({ 'initContainers/+': container('c') }),
      spec({ 'containers/0': undefined }),
      spec({ 'containers/1': undefined }),
      annotation('container.apparmor.security.beta.kubernetes.io~1b', 'runtime/default'),
    ],
  },
  {
    name: 'ports',
    edits: [
      first({ 'ports/+': { name: 'web', containerPort: 80 } }),
      first({ 'ports/+': { name: 'web', containerPort: 81 } }),
      first({ 'ports/+': { containerPort: 82, hostPort: 90 } }),
      second({ 'ports/+': { containerPort: 83, hostPort: 90 } }),
      spec({ hostNetwork: true }),
    ],
  },
  {
    name: 'privileges',
    base: first({ securityContext: { runAsUser: 1, capabilities: { drop: ['NET_RAW'] } } }),
    edits: [
      first({ 'securityContext/privileged': true }),
      first({ 'securityContext/allowPrivilegeEscalation': false }),
      first({ 'securityContext/capabilities/add': ['CAP_SYS_ADMIN'] }),
      first({ 'securityContext/seccompProfile': { type: 'Unconfined' } }),
      annotation('container.seccomp.security.alpha.kubernetes.io~1a', 'runtime/default'),
    ],
  },
  {
    name: 'namespaces of the host',
    edits: [
      spec({ hostUsers: false }),
      spec({ hostNetwork: true }),
      spec({ hostPID: true }),
      spec({ hostIPC: true }),
      spec({ shareProcessNamespace: true }),
      spec({ 'securityContext/sysctls': [{ name: 'net.core.somaxconn', value: '9' }] }),
      spec({ hostnameOverride: 'a' }),
      spec({ setHostnameAsFQDN: true }),
    ],
  },
  {
    name: 'user namespaces',
    base: spec({ hostUsers: false }),
    edits: [spec({ hostUsers: undefined }), first({ 'securityContext/procMount': 'Unmasked' })],
  },
  {
    name: 'operating systems',
    base: spec({ hostNetwork: true }),
    edits: [
      spec({ 'os/name': 'windows' }),
      spec({ 'os/name': 'linux' }),
      spec({ 'securityContext/runAsUser': 0 }),
      second({ 'securityContext/readOnlyRootFilesystem': false }),
      spec({ 'securityContext/windowsOptions/hostProcess': true }),
      first({ 'securityContext/windowsOptions/hostProcess': false }),
      spec({ hostNetwork: false }),
    ],
  },
  {
    name: 'volumes',
    base: {
      'spec/volumes': [
        { name: 'a', emptyDir: {} },
        { name: 'b', persistentVolumeClaim: { claimName: 'b' } },
      ],
    },
    edits: [
      spec({ 'volumes/0': undefined }),
      spec({ 'volumes/1': { name: 'b', emptyDir: {} } }),
      first({ 'volumeMounts/+': { name: 'a', mountPath: '/a' } }),
      first({ 'volumeDevices/+': { name: 'b', devicePath: '/a' } }),
      first({ 'volumeDevices/+': { name: 'b', devicePath: '/b' } }),
      first({ 'env/+': { name: 'A', valueFrom: { fileKeyRef: { volumeName: 'a', path: 'a', key: 'a' } } } }),
    ],
  },
  {
    name: 'mounts',
    base: {
      'spec/volumes': [{ name: 'a', emptyDir: {} }],
      ...first({ volumeMounts: [{ name: 'a', mountPath: '/a' }], 'securityContext/privileged': true }),
    },
    edits: [
      first({ 'volumeMounts/0/subPath': 'a' }),
      first({ 'volumeMounts/0/subPathExpr': 'a' }),
      first({ 'volumeMounts/0/mountPropagation': 'Bidirectional' }),
      first({ 'securityContext/privileged': false }),
    ],
  },
  {
    name: 'resources',
    base: {
      'spec/resourceClaims': [{ name: 'a', resourceClaimName: 'a' }],
      ...first({ resources: { requests: { cpu: '1' }, limits: { cpu: '4', 'example.test/gpu': '1' } } }),
    },
    edits: [
      first({ 'resources/requests/cpu': '3' }),
      first({ 'resources/limits/cpu': '2' }),
      first({ 'resources/requests/example.test~1gpu': '1' }),
      first({ 'resources/limits/example.test~1gpu': '2' }),
      spec({ 'resources/requests/cpu': '2' }),
      first({ 'resources/claims': [{ name: 'a' }] }),
      spec({ resourceClaims: undefined }),
    ],
  },
  {
    name: 'huge pages',
    base: first({ 'resources/limits': { cpu: '1', memory: '1Gi', 'hugepages-2Mi': '2Mi' } }),
    edits: [first({ 'resources/limits/cpu': undefined }), first({ 'resources/limits/memory': undefined })],
  },
  {
    name: 'sidecars',
    base: { 'spec/initContainers': [container('c')], ...init({ restartPolicy: 'Always' }) },
    edits: [
      init({ restartPolicy: undefined }),
      init({ readinessProbe: exec }),
      init({ 'lifecycle/preStop/sleep/seconds': 20 }),
      spec({ terminationGracePeriodSeconds: 10 }),
    ],
  },
  {
    name: 'name servers',
    base: spec({ 'dnsConfig/nameservers': ['192.0.2.7'] }),
    edits: [spec({ dnsPolicy: 'None' }), spec({ dnsConfig: undefined })],
  },
  {
    name: 'spreading',
    base: spec({
      topologySpreadConstraints: [
        { maxSkew: 1, topologyKey: 'a', whenUnsatisfiable: 'DoNotSchedule', labelSelector: {} },
      ],
    }),
    edits: [
      spec({ 'topologySpreadConstraints/0/matchLabelKeys': ['a'] }),
      spec({ 'topologySpreadConstraints/0/labelSelector': undefined }),
    ],
  },
];
