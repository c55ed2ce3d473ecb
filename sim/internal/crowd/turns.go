package crowd

import (
	"fmt"
	"slices"
)

// turns is how a plan leaves out parts of what a crowd does: see plan.Move.
type turns interface {
	// Turn begins a turn, and says whether it takes place. It returns how many commands were left when
	// the plan was recorded.
	Turn(name string, left int) (int, bool)
	// Story says whether the turn's story is told, and which one.
	Story(drawn int) (int, bool)
}

// turn begins a part that shrinking may leave out, and says whether it takes place. Its name and number
// must be unique in a world.
func (c *crowd) turn(name string, number int) bool {
	left, ok := c.cluster.Turn(fmt.Sprint(name, " ", number), c.left)
	c.left = left
	return ok
}

// tellOneOf tells a story that this crowd has not had, until it has had all. untold are places in the list.
func (c *crowd) tellOneOf(untold *[]int, stories ...func()) {
	if len(*untold) == 0 {
		for i := range stories {
			*untold = append(*untold, i)
		}
	}
	i := c.upTo(len(*untold))
	story, ok := c.cluster.Story((*untold)[i])
	*untold = slices.Delete(*untold, i, i+1)
	if ok && story >= 0 && story < len(stories) {
		stories[story]()
	}
}
