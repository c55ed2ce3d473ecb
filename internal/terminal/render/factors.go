package render

import "strings"

// AskCode is the prompt for a one-time code or a recovery code.
const AskCode = "Code: "

// RecoveryNote is printed above newly generated recovery codes.
const RecoveryNote = "Keep these recovery codes away from your phone. Each works once in place of the app's code, and they won't be shown again:"

// QR renders a QR code with two rows per line, for light text on a dark background. It omits half of the quiet zone so
// that the code fits a small terminal.
func QR(dark [][]bool) (lines []string) {
	const crop = 2
	blocks := map[[2]bool]string{{false, false}: "█", {false, true}: "▀", {true, false}: "▄", {true, true}: " "}
	for y := crop; y < len(dark)-crop; y += 2 {
		var line strings.Builder
		for x := crop; x < len(dark)-crop; x++ {
			line.WriteString(blocks[[2]bool{dark[y][x], dark[y+1][x]}])
		}
		lines = append(lines, line.String())
	}
	return lines
}
