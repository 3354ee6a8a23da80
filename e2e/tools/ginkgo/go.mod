// The same version as in ../conformance.
module edgestore.dev/e2e/tools/ginkgo

go 1.26.0
