# shellcheck shell=sh
# The compiler flags of .ci/run and the Makefile, which therefore share compiled packages.
# Compiling takes half as long without inlining and debug data, but simulations need inlining to be fast.
# shellcheck disable=SC2089,SC2090 # Go reads the quotes in GOFLAGS
module=$(go list -m)
GOFLAGS="$(go env GOFLAGS) -gcflags=$module/...=-dwarf=false"
for tree in cmd internal realnet; do GOFLAGS="$GOFLAGS '-gcflags=$module/$tree/...=-l -dwarf=false'"; done
export GOFLAGS
export GOGC=400 # tests start thousands of short processes, and each would collect garbage while it starts
