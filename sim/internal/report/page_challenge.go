package report

import "encoding/json"

// ChallengePicture is Picture for a run that only Porcupine has judged. It also tells what people have lost.
func ChallengePicture(c *Case) ([]byte, error) {
	porcupine, err := c.porcupinePage()
	if err != nil {
		return nil, err
	}
	p := c.picture()
	p.Porcupine = porcupine
	p.Verdicts[0].Word = "Skipped"
	p.Verdicts[0].Why = "they are off in a challenge, because they would stop the run before anybody loses a message"
	return json.Marshal(struct {
		*picture
		Losses []string `json:"losses"`
	}{p, Losses(c)})
}
