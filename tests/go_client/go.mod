module dongtingtests

go 1.19

require dongting v0.0.0

replace dongting => ../../dtkv/client/go
