package suggest

import (
	"slices"
	"strings"
)

// destructive lists the command names, in any program, that destroy data or access or cannot be undone.
var destructive = strings.Fields(`archive cancel clean condemn confirm-restore delete delete-account delete-room
	dismiss end erase free kick leave-all lost off offboard recover recovery-codes remove remove-message reset-factors
	revoke suspend token unlink unsend upgrade void`)

func isDestructive(name string) bool { return slices.Contains(destructive, name) }

// BySpelling returns the command names closest to a mistyped or abbreviated word.
// It never returns a destructive command, nor a worse match in its place.
func BySpelling(word string, names []string) (closest []string) {
	word = strings.ToLower(word)
	best := 1
	if len(word) > 6 { // in a shorter word, two edits usually produce an unrelated word
		best = 2
	}
	for _, name := range names {
		if len(word) > len(name)+best {
			continue
		}
		edits := editDistance(word, name)
		if len(word) >= 3 && strings.HasPrefix(name, word) {
			edits = min(edits, 1)
		}
		if edits < best {
			best = edits
			closest = nil
		}
		if edits == best && !isDestructive(name) && word != "un"+name {
			closest = append(closest, name)
		}
	}
	slices.Sort(closest)
	return closest[:min(len(closest), maxSuggestions)]
}

// editDistance counts the insertions, deletions, substitutions and adjacent swaps that turn a into b. Cobra's own
// measure counts a swap, the most common typo, as two edits.
func editDistance(a, b string) int {
	d := make([][]int, len(a)+1)
	for i := range d {
		d[i] = make([]int, len(b)+1)
		for j := range d[i] {
			switch {
			case i == 0 || j == 0:
				d[i][j] = i + j
			case a[i-1] == b[j-1]:
				d[i][j] = d[i-1][j-1]
			default:
				d[i][j] = 1 + min(d[i-1][j], d[i][j-1], d[i-1][j-1])
			}
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				d[i][j] = min(d[i][j], d[i-2][j-2]+1)
			}
		}
	}
	return d[len(a)][len(b)]
}
