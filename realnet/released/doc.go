// Package released tests backward compatibility: programs written against a released version must keep working, and
// data stored by that version must open intact. The testdata directory contains such data and programs for each
// released commit.
//
// The plain tier opens every release's data in the test process. The other tiers run the current binaries on that data
// and alongside the released binaries, which package proctest builds. The slow tier covers the newest release, and the
// nightly tier covers all releases. Exported names are checked separately by .ci/promises.
package released
