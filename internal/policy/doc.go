// Package policy tests what must be true of the whole tree: which package may import which, what deterministic code may not use,
// which modules we depend on, and that the manual's links and names are right.
//
// Code changes to fit these rules, not the other way round. Each ban has a planted violation, most of them in
// tools/testdata/arch, because a rule that matches nothing looks just like a rule that is kept.
package policy
