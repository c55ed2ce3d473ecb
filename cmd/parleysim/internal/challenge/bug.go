package challenge

// Bug describes the changes that a patch in sim/mutants makes to the source.
type Bug struct {
	Source string `json:"source"` // where a real bug of this kind was described or shipped
	Hunks  []Hunk `json:"hunks"`
}

// Hunk is one contiguous change in a patch.
type Hunk struct {
	File string `json:"file"`
	Line int    `json:"line"` // line number of the first change in the current source
	// Lines holds the hunk in unified diff format: "-" starts a correct line, "+" a buggy line, and a space a context
	// line.
	Lines []string `json:"lines"`
}
