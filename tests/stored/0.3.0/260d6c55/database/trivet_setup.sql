INSERT INTO `m2_flag` (flag_code, flag_data) VALUES ('trivet_setup', '"ab6dc7b8f535435579b2b34ec5dfb809fb01ae2e6ce18e9397ebdcc272502dcf"')
