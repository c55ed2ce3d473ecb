//go:build slow || nightly

package check_test

import "parley/sim/internal/check"

func init() { check.RunCalm = runCalm }
