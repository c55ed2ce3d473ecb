// Package slackid encodes and decodes Slack-style IDs. Exports and the Web API use the same IDs.
package slackid

import (
	"crypto/sha256"
	"encoding/base32"
	"strconv"
	"strings"
)

// Cluster is the part of each id that tells clusters apart.
type Cluster string

// Of returns that part for a cluster's id in hex.
func Of(cluster string) Cluster {
	sum := sha256.Sum256([]byte("parley export " + cluster))
	return Cluster(base32.StdEncoding.EncodeToString(sum[:])[:10])
}

// ID has capital letters and digits. kind is the first letter, such as U for an account.
func (c Cluster) ID(kind byte, number uint64) string {
	return string(kind) + string(c) + digits(number)
}

func digits(number uint64) string { return strings.ToUpper(strconv.FormatUint(number, 36)) }

// Number is the reverse of ID. It returns 0 for any other text.
func (c Cluster) Number(id string) uint64 {
	number, err := strconv.ParseUint(id[min(1+len(c), len(id)):], 36, 64)
	if err != nil || id != c.ID(id[0], number) {
		return 0
	}
	return number
}

// ListID names several numbers. Each follows its length, behind a zero with which no number begins.
func (c Cluster) ListID(kind byte, numbers []uint64) string {
	id := c.ID(kind, 0)
	for _, n := range numbers {
		id += digits(uint64(len(digits(n)))) + digits(n)
	}
	return id
}

// List is the reverse of ListID. It returns nil for any other text.
func (c Cluster) List(id string) (numbers []uint64) {
	for rest := id[min(2+len(c), len(id)):]; rest != ""; {
		length, _ := strconv.ParseUint(rest[:1], 36, 8) // the comparison below finds all mistakes
		end := min(1+int(length), len(rest))
		n, _ := strconv.ParseUint(rest[1:end], 36, 64)
		numbers = append(numbers, n)
		rest = rest[end:]
	}
	if numbers == nil || id != c.ListID(id[0], numbers) {
		return nil
	}
	return numbers
}
