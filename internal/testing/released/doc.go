// Package released tests backward compatibility. The data of every release must open intact, and programs that follow
// the latest release's manual must keep working. docs/internals/checks.md describes how both are checked.
//
// The testdata directory has the archives of each released commit, and the recorded logs of each feature level. The
// plain tier replays those logs, and opens the stores of the first and the latest release in the test process. The slow
// tier opens the rest, runs today's binaries on the latest release's data, and compares them with that release's
// binaries, which package proctest builds. The nightly tier runs today's binaries on the data of the older releases,
// which are never built.
package released
