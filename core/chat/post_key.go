package chat

import "encoding/binary"

// DerivedKey returns an idempotency key for a message whose sender supplied none. sum is a hash of the message and its
// destination. Keys survive erasure, so the hash must be keyed with the token. The key consists of 6 bytes of sum, 6
// bytes of random and the date in seconds.
//
// Derived keys are normally as distinct as random ones. For a bot with BotOptions.RepeatSec, however, two keys match if
// they have the same sum and are at most that many seconds apart. The deduplication window therefore needs no extra
// state, and starts at the stored post.
func DerivedKey(sum, random uint64, dateMs int64) (key PostKey) {
	binary.LittleEndian.PutUint64(key[:], sum)
	binary.LittleEndian.PutUint64(key[keySumBytes:], random)
	binary.LittleEndian.PutUint32(key[keySecondAt:], uint32(dateMs/1000))
	return key
}

const (
	keySumBytes = 6
	keySecondAt = 12
)

func (k PostKey) second() uint64 { return uint64(binary.LittleEndian.Uint32(k[keySecondAt:])) }

// isWithin reports whether two keys are derived from one message, and at most a window apart.
func (k PostKey) isWithin(windowSec uint64, other PostKey) bool {
	earlier := min(k.second(), other.second())
	later := max(k.second(), other.second())
	return [keySumBytes]byte(k[:]) == [keySumBytes]byte(other[:]) && earlier != 0 && later-earlier <= windowSec
}

// findPost returns the stored post with this key, or else the oldest post that matches it within the bot's
// deduplication window, or nil.
func (bs *Bots) findPost(p *program, key PostKey) *postRecord {
	for i := range p.posts {
		if p.posts[i].key == key {
			return &p.posts[i]
		}
	}
	windowSec := bs.Options(p.account.uid).RepeatSec
	for i := 0; windowSec > 0 && i < len(p.posts); i++ {
		if p.posts[i].key.isWithin(windowSec, key) {
			return &p.posts[i]
		}
	}
	return nil
}

// IsDuplicatePost reports whether a post duplicates an earlier one (first) within the bot's deduplication window, although
// their idempotency keys differ.
func (bs *Bots) IsDuplicatePost(c, first *Post) bool {
	if c.Hash != first.Hash || c.Key == first.Key {
		return false
	}
	b, _ := bs.recordWithToken(c.Hash)
	return b.options.RepeatSec > 0 && c.Key.isWithin(b.options.RepeatSec, first.Key)
}
