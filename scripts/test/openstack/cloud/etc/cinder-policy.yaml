"volume:update_readonly_flag": "role:admin"
