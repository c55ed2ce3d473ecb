// Package browser has only tests. They drive the page in a real Chromium or Firefox, against parleyd in processes of its own.
//
// The browser is Chromium, or Firefox with -browser firefox. It is the one that PARLEY_CHROMIUM or PARLEY_FIREFOX names, or one on
// PATH. The tests are built only with the tag slow or nightly. Tests with names, proxies or dropped packets run only under .ci/isolate.
package browser
