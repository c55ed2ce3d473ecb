// Package text groups the packages that parse and format text: markup, names, times, IDs and text files.
//
// It is imported by realnet, and never imports it.
package text
