// Package auth groups the packages that verify users and store secrets: OpenID Connect, TOTP codes and secret files.
//
// It is imported by realnet, and never imports it.
package auth
