// Package slackid encodes and decodes Slack-style IDs. Exports and the Web API use the same IDs.
package slackid

import (
	"crypto/sha256"
	"encoding/base32"
	"strconv"
	"strings"
)

// Cluster is the part of every ID that distinguishes clusters.
type Cluster string

// Of returns the Cluster for a cluster ID in hexadecimal.
func Of(cluster string) Cluster {
	sum := sha256.Sum256([]byte("parley export " + cluster))
	return Cluster(base32.StdEncoding.EncodeToString(sum[:])[:10])
}

// ID returns the ID for a number, which consists of capital letters and digits. kind is the first letter, such as U for
// an account.
func (c Cluster) ID(kind byte, number uint64) string {
	return string(kind) + string(c) + digits(number)
}

func digits(number uint64) string { return strings.ToUpper(strconv.FormatUint(number, 36)) }

// Number is the inverse of ID. It returns 0 if id is not a valid ID of this cluster.
func (c Cluster) Number(id string) uint64 {
	number, err := strconv.ParseUint(id[min(1+len(c), len(id)):], 36, 64)
	if err != nil || id != c.ID(id[0], number) {
		return 0
	}
	return number
}

// ListID encodes several numbers in one ID. It starts with a zero, which distinguishes it from other IDs, followed by
// each number with a length prefix.
func (c Cluster) ListID(kind byte, numbers []uint64) string {
	var id strings.Builder
	id.WriteString(c.ID(kind, 0))
	for _, n := range numbers {
		id.WriteString(digits(uint64(len(digits(n)))) + digits(n))
	}
	return id.String()
}

// List is the inverse of ListID. It returns nil if id is not a valid list ID of this cluster.
func (c Cluster) List(id string) (numbers []uint64) {
	for rest := id[min(2+len(c), len(id)):]; rest != ""; {
		length, _ := strconv.ParseUint(rest[:1], 36, 8) // the round-trip check below catches all errors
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
