// Package backuplog implements continuous backup. The chat is a deterministic state machine, so a full backup and the
// committed log entries after it reproduce any later state. Each server ships its entries independently of the others.
//
//	event loop ──► logtap.Tap ──► sealer ──► spool ──► uploader ──► parley-log/CLUSTER-SERVER/SUBFOLDER/
//
// The formats and names are described in docs/storage.md.
//
//	names.go segment.go                  the names of the objects, and the encoding of a segment
//	sealer.go spool.go                   what to ship, and the local queue of ciphertext
//	shipper.go attachments.go            the uploads, and their status
//	receipts.go checker.go               what was uploaded, and whether it is still there
//	folder_summary.go prune.go           what a folder contains, and what to delete
//	points.go archive.go replay.go       what can be restored, reading it, and applying it
//	unshipped.go                         restoring what a stopped server had not uploaded
//
// The decisions are pure functions: openSegment.isDueForSealing, fitsSpool, PlanPruning and Catalog.Choose.
package backuplog
