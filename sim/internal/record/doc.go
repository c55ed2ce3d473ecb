// Package record writes the record of a run: the histories that package linearizability checks, the hash that two runs of
// one plan must agree on, and the outline that timelines show. It never changes a run.
package record
