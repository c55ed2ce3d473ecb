package shorthelp

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"parley/cmd/internal/hinttest"
)

// A short help passes the check that both programs use, and each planted mistake fails it.
func TestPlantedHelpProblems(t *testing.T) {
	for want, plant := range map[string]func(root, serve *cobra.Command){
		"":                 func(_, _ *cobra.Command) {},
		"has 37 lines":     func(root, _ *cobra.Command) { root.Long = strings.Repeat("\n", 29) },
		"has a long line":  func(_, serve *cobra.Command) { serve.Short = strings.Repeat("x", 80) },
		"tool omits extra": func(root, _ *cobra.Command) { root.SetUsageTemplate("  serve\n") },
		"serve omits --rare": func(_, serve *cobra.Command) {
			serve.SetHelpFunc(func(cmd *cobra.Command, _ []string) { cmd.Println("  --data") })
		},
	} {
		problems := strings.Join(hinttest.HelpProblems(func() *cobra.Command {
			root := &cobra.Command{Use: "tool", Long: "A tool."}
			serve := &cobra.Command{Use: "serve", Short: "Run", Run: func(*cobra.Command, []string) {}}
			serve.Flags().String("data", "", "a directory")
			serve.Flags().Bool("rare", false, "a rare flag")
			root.AddCommand(serve, &cobra.Command{Use: "extra", Short: "Do more", Run: serve.Run})
			Install(root, map[string]Page{"tool": {Commands: "serve"}, "tool serve": {Intro: "Run.", Flags: "data"}})
			plant(root, serve)
			return root
		}, "", "serve"), "\n")
		if !strings.Contains(problems, want) || (want == "" && problems != "") {
			t.Errorf("got %q, want %q", problems, want)
		}
	}
}
