// Package slack groups the packages that read, import and write Slack exports.
//
// It imports realnet, and is never imported by it.
package slack
