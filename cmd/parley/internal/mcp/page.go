package mcp

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
)

// The limits of a result.
const (
	defaultLimit = 20
	maxLimit     = 100
	// maxPageBytes keeps a page well within an agent's context. Only a single long message can exceed it.
	maxPageBytes = 40 << 10
)

// paging holds the arguments that all lists share.
type paging struct {
	Limit  int    `json:"limit,omitempty" jsonschema:"the maximum number of items, up to 100; the default is 20"`
	Cursor string `json:"cursor,omitempty" jsonschema:"next_cursor of the previous page; keep the other arguments the same"`
}

// page is the result of a tool that lists something.
type page[T any] struct {
	Items []T      `json:"items"`
	Next  string   `json:"next_cursor,omitempty" jsonschema:"present if there may be more items"`
	Notes []string `json:"notes,omitempty"`
}

func (p paging) limit() (int, error) {
	if p.Limit < 0 || p.Limit > maxLimit {
		return 0, fmt.Errorf("limit must be between 1 and %d", maxLimit)
	}
	return cmp.Or(p.Limit, defaultLimit), nil
}

// numbers returns the limit and the cursor of a list that is ordered by a number. The first page has the cursor 0.
func (p paging) numbers() (limit int, cursor uint64, err error) {
	if cursor, err = strconv.ParseUint(cmp.Or(p.Cursor, "0"), 10, 63); err != nil {
		return 0, 0, errors.New("cursor must be the next_cursor of the previous page")
	}
	limit, err = p.limit()
	return limit, cursor, err
}

func numberCursor(n uint64) string { return strconv.FormatUint(n, 10) }

// pageOf returns the first elements of list that fit the limits. convert returns an element's item, and the cursor that
// continues after it. more says that further elements follow the list.
func pageOf[E, T any](list []E, limit int, more bool, convert func(*E) (T, string)) page[T] {
	p := page[T]{Items: []T{}}
	size := 0
	for i := range list {
		item, cursor := convert(&list[i])
		size += encodedSize(item) + 1
		if i == limit || (i > 0 && size > maxPageBytes) {
			return p
		}
		p.Items = append(p.Items, item)
		p.Next = cursor
	}
	if !more {
		p.Next = ""
	}
	return p
}
