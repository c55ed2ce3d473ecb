package sample

// people lists each account's name followed by its display name. The second account owns the rooms that everyone is in.
const people = `ada Ada Lindqvist, nora Nora Vik, kwame Kwame Boateng, maximiliane Maximiliane von Hohenberg-Sonnenfeld, nquist Nora Quist,
aiko 田中 愛子, amir أمير حداد, ana Ana Luísa Ferreira dos Santos Carvalho, ben Ben Okafor, bo Bo Li,
carla Carla Moretti, chidi Chidi Eze, dana דנה לוי, diego Diego Núñez, elif Elif Yıldız,
emil Emil Sørensen, farah Farah Rahman, finn Finn O'Donoghue, grace Grace Mwangi, hana Hana Nováková,
hugo Hugo Lefèvre, ines Inès Benali, ivan Іван Коваленко, jamal Jamal Carter, jiwoo 김지우,
jo Jo Park, kai Kai Kealoha, lars Lars de Vries, leila Leila Farahani, linh Nguyễn Thùy Linh,
lukasz Łukasz Wiśniewski, maya Maya Goldberg, mei Mei Chen, nikos Νίκος Παππάς, olu Olu Adeyemi,
oscar Óscar Ibáñez, priya Priya Raman, quinn Quinn Taylor, rosa Rosa Quispe, sam Sam Reed,
sam.w Sam Whitfield, sofia Sofia Petrova, tariq Tariq Aziz, thora Þóra Jónsdóttir, tom Tom Becker,
uma Uma Thapa, venkatanarasimha.subramanian Venkatanarasimha Subramanian, wren Wren Ashby, yusuf Yusuf Demir, zoe Zoë Martin`

var titles = []string{"Engineering", "Operations", "Infrastructure", "Design, research and accessibility", "Support",
	"Cartography", "Sales"}

const weekPlan = `Morning, everyone! Here's the plan for this week:
- *Tuesday:* code freeze for offline maps
- *Thursday:* release day, if #engineering gives the go-ahead
- *Friday:* demos at 3`

const lunchPoll = `Poll: Where should we go for the launch lunch?
1. The noodle bar
2. Pizza at Luigi's
3. A picnic by the lake`

const downloadFix = "Found the 99% bug. If a map's size is an exact multiple of the chunk size, we wait for one chunk " +
	"too many. Here's the fix:\n```go\n" + `// chunkCount rounds up, so the last chunk is never empty.
func chunkCount(size int64) int64 {
	return (size + chunkSize - 1) / chunkSize
}` + "\n```"

const downloadLog = `08:14:02 downloading alps.map (412 chunks)
08:15:40 stored chunk 411
08:15:40 chunk 412 is empty, waiting for more data
08:16:10 timed out
`
