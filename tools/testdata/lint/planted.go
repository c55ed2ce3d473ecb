// Package planted contains a bug that golangci-lint must find, or .ci/lint fails.
package planted

import "strings"

// Same should use strings.EqualFold.
func Same(a, b string) bool { return strings.ToLower(a) == strings.ToLower(b) }
