// Package browser contains the end-to-end tests of the web app. They drive a real browser against parleyd processes
// and are only built with the slow or nightly tag.
//
// The tests use Chromium by default, or Firefox with -browser firefox. They look for the browser on PATH unless
// PARLEY_CHROMIUM or PARLEY_FIREFOX is set. Tests that need DNS names, proxies or dropped packets only run under
// .ci/isolate.
package browser
