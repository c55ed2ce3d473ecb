// Package released holds the two promises to those who use a released version, as tests: programs written against it go on
// working, and data stored by it opens whole. testdata has a directory for each released commit, with data that it stored and
// programs that were written against it.
//
// The plain tier opens the data of all releases in the test's own process. The other tiers run today's programs on it, and beside
// the released ones, which package proctest builds. The slow tier does that for the newest release, and the nightly tier for all.
// .ci/promises compares exported names.
package released
