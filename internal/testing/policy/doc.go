// Package policy tests repository-wide rules: which packages may import which, what deterministic code may not use,
// which modules we depend on, and whether the links and names in the manual are correct.
//
// When a test fails, change the code rather than the rule. Each prohibition has a planted violation, usually in
// tools/testdata/arch, because a rule that never matches is otherwise indistinguishable from a rule that is obeyed.
package policy
