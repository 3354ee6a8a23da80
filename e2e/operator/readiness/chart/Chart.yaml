apiVersion: v2
name: store
description: One EdgeStore, named after the release, with the value "spec" as its spec.
version: 1.0.0
