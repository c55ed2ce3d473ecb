package chat

import "encoding/binary"

// DerivedKey returns the key for a message whose sender has given none. sum stands for the message and its place. Keys
// outlive erasure, so it must be keyed with the token. The key has 6 bytes of sum, 6 of random, and the
// second of the date.
//
// Such keys differ as random ones do. But for a bot with BotOptions.RepeatSec, two count as one if they have the same
// sum, and are at most that far apart. So the window needs no state of its own, and begins with the stored post.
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

// isWithin says that two keys are derived from one message, and at most a window apart.
func (k PostKey) isWithin(windowSec uint64, other PostKey) bool {
	earlier := min(k.second(), other.second())
	later := max(k.second(), other.second())
	return [keySumBytes]byte(k[:]) == [keySumBytes]byte(other[:]) && earlier != 0 && later-earlier <= windowSec
}

// findPost returns the kept post with a key, or else the oldest that the bot's window takes for the same, or nil.
func (s *State) findPost(p *program, key PostKey) *post {
	for i := range p.posts {
		if p.posts[i].key == key {
			return &p.posts[i]
		}
	}
	windowSec := s.BotOptions(p.account.uid).RepeatSec
	for i := 0; windowSec > 0 && i < len(p.posts); i++ {
		if p.posts[i].key.isWithin(windowSec, key) {
			return &p.posts[i]
		}
	}
	return nil
}

// Repeats says that a post counts as another of its bot, although their keys differ.
func (s *State) Repeats(c, first *Post) bool {
	if c.Hash != first.Hash || c.Key == first.Key {
		return false
	}
	b, _ := s.botWithToken(c.Hash)
	return b.options.RepeatSec > 0 && c.Key.isWithin(b.options.RepeatSec, first.Key)
}
