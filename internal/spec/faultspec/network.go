package faultspec

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"time"
)

// Names of the parameters of network faults.
const (
	ParamDelay   = "delay"
	ParamJitter  = "jitter"
	ParamPercent = "percent"
	ParamRate    = "rate"
)

// LongestDelay is the maximum packet delay. With a longer delay, a fast connection could overflow
// the queue of delayed packets.
const LongestDelay = 10 * time.Second

func checkDelay(value string) error {
	if d, err := time.ParseDuration(value); err != nil || d < 0 || d > LongestDelay {
		return fmt.Errorf(`must be a duration of at most %v, such as "100ms"`, LongestDelay)
	}
	return nil
}

func checkPercent(value string) error {
	if p, err := strconv.ParseFloat(value, 64); err != nil || math.IsNaN(p) || p < 0.01 || p > 100 {
		return errors.New("must be a percentage from 0.01 to 100")
	}
	return nil
}

func checkRate(value string) error {
	_, err := Rate(value)
	return err
}

// rateForm matches a rate. rateUnits maps each unit to bits per second.
var (
	rateForm  = regexp.MustCompile(`^([0-9]{1,6})(kbit|mbit|gbit)$`)
	rateUnits = map[string]int64{"kbit": 1e3, "mbit": 1e6, "gbit": 1e9}
)

// These are the bounds of a bandwidth limit, in bits per second. There is a minimum because one
// packet would take minutes to send at a much lower rate.
const (
	minRate = 64e3
	maxRate = 100e9
)

// Rate parses a rate such as "10mbit" into bits per second.
func Rate(value string) (int64, error) {
	parts := rateForm.FindStringSubmatch(value)
	if parts == nil {
		return 0, errors.New(`must be a bit rate such as "512kbit", "10mbit" or "1gbit"`)
	}
	n, _ := strconv.ParseInt(parts[1], 10, 64) // rateForm allows at most six digits
	if n *= rateUnits[parts[2]]; n < minRate || n > maxRate {
		return 0, errors.New("must be from 64kbit to 100gbit")
	}
	return n, nil
}
