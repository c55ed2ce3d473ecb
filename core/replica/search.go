package replica

import (
	"parley/core/chat"
	"parley/core/raft"
)

// Search asks for the messages that hold all of some words, among those that the device's account may read.
type Search struct {
	Words  string // "two words" is a phrase, dep* a prefix
	In     string // a name or a #room; empty: everywhere
	Before uint64 // Found.Next of the page before; 0: the newest
	Limit  int
}

func (Search) isQuery() {}

// Found is a page of what a Search finds.
type Found struct {
	Hits    []Hit      // newest first
	Next    uint64     // for Search.Before; 0: there is no more
	Indexed raft.Index // the index knows the log up to here. If that is below the reply's position, hits may be missing
}

// Hit is a message that was found.
type Hit struct {
	Message chat.Message
	In      string // the room or the partner, as shown
	Author  string
}

// The refusals of a Search. Reply.Why says more.
const (
	BadSearch chat.Code = "E_BAD_SEARCH"
	NoSearch  chat.Code = "E_NO_SEARCH" // this server's index gives no answer now
)
