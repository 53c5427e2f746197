module gorunner

go 1.27.0
