package importer

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// A history is all that happens in a workspace within 100 seconds.
type history []said

type said struct {
	folder, user, thread, text string
	second, micro              int
	edits                      []int    // when, in order
	reactions                  [][2]int // from when to when
	pinned                     [2]int
	files                      int
}

func (m *said) ts() string { return fmt.Sprintf("%d.%06d", 1000+m.second, m.micro) }

// randomHistory has messages that share their millisecond, author and text, and some that must be split.
func randomHistory(r *rand.Rand) (h history) {
	for second := 0; second < 100; second += r.IntN(2) * r.IntN(10) {
		later := func() int { return second + 1 + r.IntN(100-second) }
		m := said{folder: []string{"ops", "ops", "ops", "board", "D1", "trio"}[r.IntN(6)],
			user: fmt.Sprint("U", 1+r.IntN(2)), second: second, micro: len(h)}
		m.text = []string{"yes", fmt.Sprint("m", len(h)), fmt.Sprint("<@U1> ", len(h)),
			strings.Repeat(fmt.Sprintf("w%03d ", len(h)), 50)}[r.IntN(4)]
		m.files = r.IntN(9) / 7 * (1 + r.IntN(2))
		if root := r.IntN(2*len(h) + 1); root < len(h) && h[root].thread == "" {
			m.folder = h[root].folder
			m.thread = h[root].ts()
		}
		for r.IntN(4) == 0 {
			m.edits = slices.Compact(slices.Sorted(slices.Values(append(m.edits, later()))))
		}
		for r.IntN(3) == 0 && len(m.reactions) < 3 {
			m.reactions = append(m.reactions, [2]int{later(), later() + 30})
		}
		if r.IntN(8) == 0 {
			m.pinned = [2]int{later(), later() + 30}
		}
		h = append(h, m)
	}
	return h
}

// export has the messages of the seconds from…to. stateAt says as of which second.
func (h history) export(from, to int, stateAt func(i int) int, hasFiles func(i int) bool) export {
	x := export{
		"users.json": fmt.Sprintf(
			`[{"id":"U1","team_id":"T1","name":"ada","updated":%d},{"id":"U2","team_id":"T1","name":"bob"},{"id":"U3","team_id":"T1","name":"cy"}]`, 1001+to,
		),
		"channels.json": `[{"id":"C1","name":"ops","members":["U1","U2"]}]`,
		"groups.json":   `[{"id":"G1","name":"board","members":["U1","U2"]}]`,
		"dms.json":      `[{"id":"D1","members":["U1","U2"]}]`,
		"mpims.json":    `[{"id":"G2","name":"trio","members":["U1","U2","U3"]}]`,
	}
	days := map[string][]string{}
	for i, m := range h {
		if m.second < from || m.second > to {
			continue
		}
		now := stateAt(i)
		edited := "null"
		var reactions, files []string
		for _, at := range m.edits {
			if at <= now {
				m.text = m.text + " more"
				edited = fmt.Sprintf(`{"ts":"%d.0"}`, 1000+at)
			}
		}
		for n, span := range m.reactions {
			if span[0] <= now && now < span[1] {
				reactions = append(reactions, fmt.Sprintf(`{"name":"e%d","users":["U%d"]}`, n/2, 1+n))
			}
		}
		for n := range m.files {
			files = append(files, fmt.Sprintf(`{"id":"F%d%d","name":"f%[2]d"}`, i, n))
			if hasFiles(i) {
				x[fmt.Sprintf("__uploads/F%d%d/f", i, n)] = fmt.Sprint(i, n)
			}
		}
		days[m.folder] = append(days[m.folder],
			fmt.Sprintf(`{"ts":%q,"user":%q,"thread_ts":%q,"text":%q,"edited":%s,"reactions":[%s],"files":[%s],"pinned_to":%t}`,
				m.ts(), m.user, m.thread, m.text, edited, strings.Join(reactions, ","), strings.Join(files, ","),
				m.pinned[0] <= now && now < m.pinned[1]))
	}
	for folder, records := range days {
		x[folder+"/1970-01-01.json"] = "[" + strings.Join(records, ",") + "]"
	}
	return x
}

// withAmbiguousRoots moves the beginning of an export back to each root that shares its millisecond, and is from a
// second up to unnoted. Nothing else could tell that root from its neighbours: see TestAmbiguousRootIsReported.
func (h history) withAmbiguousRoots(from, to, unnoted int) int {
	for _, root := range slices.Backward(h) {
		isNeighbour := func(m said) bool {
			return m.folder == root.folder && m.second == root.second && m.micro != root.micro
		}
		isExportedReply := func(m said) bool { return m.thread == root.ts() && from <= m.second && m.second <= to }
		isSplit := root.text[0] == 'w' // its parts look like neighbours
		isEarlierAndUnnoted := root.second < from && root.second <= unnoted
		if isEarlierAndUnnoted && (isSplit || slices.ContainsFunc(h, isNeighbour)) &&
			slices.ContainsFunc(h, isExportedReply) {
			from = root.second
		}
	}
	return from
}

const ownText = "written in Parley"

// readable is what people read of the imported messages of each conversation, in order, and their numbers.
func (c *cluster) readable() (texts map[string][]string, numbers map[string][]uint64) {
	texts = map[string][]string{}
	numbers = map[string][]uint64{}
	for _, in := range c.s.Exportable().Conversations {
		if in.Last == 0 {
			continue
		}
		messages, err := c.s.ReadMessages(in.ID, 1, in.Last, c.fetch)
		if err = errors.Join(err, c.s.Check()); err != nil {
			c.t.Fatal(err)
		}
		for _, m := range messages {
			if m.Body == ownText && m.ReplyTo != 0 {
				messages[m.ReplyTo-1].Replies--
			}
		}
		for _, m := range slices.DeleteFunc(messages, func(m chat.ExportedMessage) bool { return m.Body == ownText }) {
			var attached []string
			for _, r := range m.Reactions {
				for _, name := range c.names(r.By) {
					attached = append(attached, r.Emoji+name)
				}
			}
			for i := range m.Files.Names() {
				attached = append(attached, c.contents[m.Files.List[i].ID])
			}
			slices.Sort(attached)
			texts[in.Name] = append(texts[in.Name], fmt.Sprintln(c.s.ShownName(m.Author), m.Date, m.Text(), "edited",
				m.Edited != 0, "pinned", m.PinnedBy != 0,
				"root", slices.Index(numbers[in.Name], m.ReplyTo), "replies", m.Replies, attached))
			numbers[in.Name] = append(numbers[in.Name], m.Seq)
		}
	}
	return texts, numbers
}

// A workspace is cut into exports that overlap or adjoin. They are imported with kills, the first perhaps below level
// 8, while somebody writes. People then read the same as after one import of the whole, and no number has changed. An
// older export changes nothing.
func TestSuccessiveExportsEqualTheWhole(t *testing.T) {
	tier.Again(t, "sweeps")
	for seed := range *seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { importInPieces(t, rand.New(rand.NewPCG(uint64(seed), 1))) })
	}
}

func importInPieces(t *testing.T, r *rand.Rand) {
	level := []uint8{chat.Teams, chat.NewestLevel}[r.IntN(2)]
	h := randomHistory(r)
	c := newClusterAt(t, level)
	whole := newCluster(t)
	c.does(1, chat.Signup{Name: "eve"})
	seenAt := make([]int, len(h))
	hadFiles := make([]bool, len(h))
	var exports []export
	var numbers map[string][]uint64
	unnoted := -1
	for from, to := 0, -1; to < 100; {
		to = min(to+1+r.IntN(50), 100)
		if level == chat.Teams && len(exports) == 0 {
			unnoted = to
		}
		from = h.withAmbiguousRoots(from, to, unnoted)
		abandoned := to < 100 && r.IntN(4) == 0
		withFiles := r.IntN(2) == 0
		withFiles = withFiles && !abandoned
		x := h.export(from, to, func(i int) int { seenAt[i] = to; return to }, func(i int) bool {
			hadFiles[i] = hadFiles[i] || withFiles
			return withFiles
		})
		for runs, err := 0, errKilled; err != nil && !(abandoned && runs > 2); runs++ {
			c.stepsLeft = r.IntN(20) + runs
			if c.isOld() && runs > 0 { // only today's importer resumes
				break
			} else if c.isOld() && !abandoned {
				c.stepsLeft = -1
			}
			c.meanwhile = nil
			if len(numbers["#ops"]) > 0 {
				write := chat.Send{To: "#ops", Body: ownText}
				if level > chat.Teams {
					write.ReplyTo = 1
					write.Placement = chat.InThread
				}
				c.meanwhile = func() {
					c.does(1, chat.ChangeRoom{Op: chat.JoinRoom, Room: chat.Where{Name: "#ops"}}, write)
				}
			}
			if _, err = c.try(x, Options{}); err != nil && !errors.Is(err, errKilled) {
				t.Fatal(err)
			}
		}
		_, now := c.readable()
		for name, before := range numbers {
			if !slices.Equal(before, now[name][:len(before)]) {
				t.Fatalf("the numbers in %s were %v, and are %v", name, before, now[name])
			}
		}
		exports = append(exports, x)
		numbers = now
		if !abandoned {
			from = []int{0, r.IntN(to + 1), to + 1}[r.IntN(3)]
		}
		c.apply(0, chat.Raise{Level: chat.NewestLevel})
	}
	c.stepsLeft = -1
	c.imports(exports[r.IntN(len(exports))], Options{})
	all := h.export(0, 100, func(i int) int { return seenAt[i] }, func(i int) bool { return hadFiles[i] })
	whole.imports(all, Options{})
	want, _ := whole.readable()
	if got, _ := c.readable(); !cmp.Equal(want, got) {
		t.Fatalf("from level %d:\n%s", level, cmp.Diff(want, got))
	}
	if report := c.runs((*Export).Verify, all, Options{}); report.Imported != len(h) || len(report.Lost) > 0 {
		t.Errorf("of %d: %s%s", len(h), report.shown(), report.Verdict())
	}
}
