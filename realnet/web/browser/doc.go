// Package browser has only tests. They drive the page in a real Chromium, against parleyd in processes of its own.
//
// The browser is the one that PARLEY_CHROMIUM names, or one on PATH. Without one the tests are skipped, unless -all is given.
package browser
