// Package backup groups the packages that store, encrypt and schedule backups, including continuous backup.
//
// It imports realnet, and is never imported by it.
package backup
