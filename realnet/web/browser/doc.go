// Package browser has only tests. They drive the page in a real Chromium or Firefox, against parleyd in processes of its own.
//
// The browser is Chromium, or Firefox with -browser firefox. It is the one that PARLEY_CHROMIUM or PARLEY_FIREFOX names, or one on
// PATH. Without one the tests are skipped, unless -all is given. Tests with names, proxies or dropped packets run only under .ci/isolate.
package browser
