<!-- The libraries of the benchmark. scripts/test figures compiles and runs it. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>example</groupId><artifactId>bench</artifactId><version>1</version>
  <dependencies>
    <dependency>
      <groupId>org.openjdk.jmh</groupId><artifactId>jmh-generator-annprocess</artifactId><version>1.37</version>
    </dependency>
    <dependency>
      <groupId>me.ahoo.cosid</groupId><artifactId>cosid-core</artifactId><version>4.1.1</version>
    </dependency>
    <dependency>
      <groupId>io.hypersistence</groupId><artifactId>hypersistence-tsid</artifactId><version>2.1.4</version>
    </dependency>
    <dependency>
      <groupId>com.fasterxml.uuid</groupId><artifactId>java-uuid-generator</artifactId><version>5.3.0</version>
    </dependency>
    <dependency>
      <groupId>com.github.f4b6a3</groupId><artifactId>uuid-creator</artifactId><version>6.1.1</version>
    </dependency>
    <dependency>
      <groupId>com.github.f4b6a3</groupId><artifactId>ulid-creator</artifactId><version>5.2.4</version>
    </dependency>
  </dependencies>
</project>
