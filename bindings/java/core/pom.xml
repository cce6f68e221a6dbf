<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>idgen</groupId><artifactId>idgen-parent</artifactId><version>0.3.0</version>
  </parent>
  <artifactId>idgen-rs</artifactId>
  <description>Snowflakes, UUIDs, ULIDs and sequences that never repeat</description>
  <build>
    <sourceDirectory>../src</sourceDirectory>
    <plugins>
      <plugin>
        <groupId>org.codehaus.mojo</groupId><artifactId>exec-maven-plugin</artifactId><version>3.8.1</version>
        <executions>
          <execution>
            <phase>process-classes</phase><goals><goal>exec</goal></goals>
            <configuration>
              <executable>bash</executable>
              <arguments>
                <argument>../add-libraries</argument>
                <argument>${project.build.outputDirectory}</argument>
              </arguments>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
