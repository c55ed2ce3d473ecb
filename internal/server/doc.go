// Package server groups the parts of a server that are shared with parleyd, such as its latency histograms, its
// remembered flags and the cluster bootstrap.
//
// It is imported by realnet, and never imports it.
package server
