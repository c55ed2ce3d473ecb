package chat

import (
	"fmt"
	"testing"

	"parley/internal/testing/refpage"
	"parley/internal/text/settingtext"
)

// settingsReference writes the tables of docs/reference/settings.md, and names the settings that lack a text.
func settingsReference(list []Setting) (page string, lacking []string) {
	head := []string{"Name", "Default", "Allowed values", "Description"}
	settings := [][]string{head}
	limits := [][]string{head}
	for _, s := range list {
		if s.Meaning == "" || s.Allowed == "" {
			lacking = append(lacking, s.Name)
		}
		meaning := refpage.Escape(settingtext.Description(s.Name, s.Meaning))
		level := fmt.Sprint(Set{Name: s.Name}.info().Level)
		if (Set{Name: s.Name}).info().Level > FloorLevel {
			meaning += "; requires feature level " + level
		}
		row := []string{refpage.Code(s.Name), refpage.Code(s.Value), s.Allowed, meaning}
		if _, isLimit := findLimitByName(s.Name); isLimit {
			limits = append(limits, row)
		} else {
			settings = append(settings, row)
		}
	}
	return "## Settings\n\n" + refpage.Table(settings) + "\n## Limits of accounts and rooms\n\n" +
		refpage.Table(limits), lacking
}

// The reference has every setting and limit, as a new cluster describes it.
func TestSettingsReference(t *testing.T) {
	list := New(DefaultSettings()).DescribeSettings()
	page, lacking := settingsReference(list)
	if len(lacking) > 0 {
		t.Errorf("these settings have no meaning or no range: %q", lacking)
	}
	refpage.Check(t, "../../docs/reference/settings.md", "go test ./core/chat -run Reference -rewrite", page, *rewrite)

	if _, lacking := settingsReference([]Setting{{Name: "planted", Allowed: "1 to 2"}}); len(lacking) != 1 {
		t.Error("a setting without a meaning passes")
	}
}
